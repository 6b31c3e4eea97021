import js from "@eslint/js";
import ts from "typescript-eslint";

export default [
  { ignores: ["dist"] },
  js.configs.recommended,
  { rules: { "no-mixed-operators": ["error", { groups: [["&&", "||"]] }] } },
  // The rules that need types find promises whose rejection nobody handles.
  ...ts.configs.recommendedTypeChecked.map((config) => ({ ...config, files: ["src/**/*.ts"] })),
  { files: ["src/**/*.ts"], languageOptions: { parserOptions: { projectService: true } } },
  {
    files: ["tests/**/*.js"],
    languageOptions: { globals: { AbortController: "readonly", AbortSignal: "readonly", Buffer: "readonly", URL: "readonly", process: "readonly", structuredClone: "readonly" } },
  },
];
