// This file is CommonJS in both copies of the package, which have no other common way to find their files.
export = typeof __dirname === "string" ? __dirname : "";
