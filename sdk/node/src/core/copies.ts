// A program can load this package twice: as an ES module, and as CommonJS.

/** Makes `instanceof` true of the other copy's instances too. The keys name the classes, because minifiers rename them. */
export function shareClasses(classes: Record<string, { prototype: object }>): void {
  for (const [name, shared] of Object.entries(classes)) {
    const brand = Symbol.for(`dunlindb.${name}`);
    function hasInstance(this: unknown, value: unknown): boolean {
      if (this !== shared) {
        return Function.prototype[Symbol.hasInstance].call(this, value); // a subclass inherits this method
      }
      return typeof value === "object" && value !== null && brand in value;
    }
    Object.defineProperty(shared.prototype, brand, { value: true });
    Object.defineProperty(shared, Symbol.hasInstance, { value: hasInstance });
  }
}
