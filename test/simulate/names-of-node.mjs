// Prints the names that this Node offers to a program, by their owner. A test runner would add its own.
const OF_FUNCTIONS = ['length', 'name', 'prototype', 'arguments', 'caller']

/** @type {(object: object | null) => string[]} */
const membersOf = object =>
  object === null || object === Object.prototype
    ? []
    : [...Object.getOwnPropertyNames(object), ...membersOf(Object.getPrototypeOf(object))]

/** @type {Record<string, string[]>} */
const names = { globalThis: Object.getOwnPropertyNames(globalThis) }
for (const owner of ['process', 'performance', 'navigator', 'console'])
  names[owner] = membersOf(Reflect.get(globalThis, owner) ?? null).filter(name => name !== 'constructor')

// Before Node 24, `builtinModules` lacks the modules that need the prefix.
for (const id of Object.keys(Reflect.get(process, 'binding')('natives'))) {
  const module = process.getBuiltinModule(`node:${id}`)
  if (module === undefined || id in names) continue
  const skipped = typeof module === 'function' ? OF_FUNCTIONS : []
  names[id] = Object.getOwnPropertyNames(module).filter(name => !skipped.includes(name))
}
console.log(JSON.stringify(names))
