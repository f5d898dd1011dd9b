// See guardBuiltins in guard.go.
(function (reserve, checkJSON) {
  const { apply, construct } = Reflect;

  for (const type of [ArrayBuffer, Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array,
    Float32Array, Float64Array, BigInt64Array, BigUint64Array]) {
    const guarded = new Proxy(type, {
      construct(target, args, newTarget) {
        const length = typeof args[0] === "object" ? args[0]?.length : args[0];
        reserve(Number(length) * (type.BYTES_PER_ELEMENT ?? 1));
        return construct(target, args, newTarget);
      },
    });
    Object.defineProperty(type, Symbol.hasInstance, { value(x) { return this.prototype.isPrototypeOf(x); } });
    globalThis[type.name] = type.prototype.constructor = guarded;
  }

  function before(owner, name, check) {
    const original = owner[name];
    owner[name] = function (...args) {
      check(this, args[0], args[1], args[2]);
      return apply(original, this, args);
    };
  }
  before(String.prototype, "repeat", (text, count) => reserve(String(text).length * count));
  before(String.prototype, "padStart", (_, length) => reserve(length));
  before(String.prototype, "padEnd", (_, length) => reserve(length));
  before(String.prototype, "split", (text, separator) => reserve(String(text).length * (separator === "" ? 48 : 16)));

  // A document such as {"length": 4e9} passes for an array.
  const reserveList = (list) => reserve(list?.length * 16);
  for (const name of ["fill", "map", "sort", "with", "toReversed", "toSorted", "toSpliced"]) before(Array.prototype, name, reserveList);
  before(Function.prototype, "apply", (_, self, list) => reserveList(list));
  before(Reflect, "apply", (_, f, self, list) => reserveList(list));
  before(Reflect, "construct", (_, type, list) => reserveList(list));
  before(Array.prototype, "join", (list) => reserve(list.length));
  before(Array, "from", (_, list) => reserveList(list));
  before(JSON, "parse", (_, text) => checkJSON(String(text)));
})
