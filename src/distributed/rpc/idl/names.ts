/**
 * Maps names in the interface file to TypeScript names: `PascalCase` for types, `camelCase` for fields and procedures;
 * constants and enum members are unchanged. If two names would collide, both keep their original spelling.
 */

/** Words that cannot name a type or constant, or that would shadow a name used by generated code. */
const RESERVED: ReadonlySet<string> = new Set(
  (
    'abstract any arguments as async await bigint boolean break case catch class const continue debugger declare default delete do ' +
    'else enum eval export extends false finally for from function get if implements import in infer instanceof interface is keyof ' +
    'let module namespace never new null number object of package private protected public readonly return set static string super ' +
    'switch symbol this throw true try type typeof undefined unique unknown var void while with yield ' +
    '__proto__ AggregateError Atomics BigInt64Array BigUint64Array Boolean DataView Date EvalError FinalizationRegistry Float32Array ' +
    'Float64Array Function Infinity Int16Array Int32Array Int8Array Intl Iterator JSON Math NaN Proxy RangeError ReferenceError ' +
    'Reflect RegExp SharedArrayBuffer ArrayBuffer SyntaxError TypeError URIError Uint16Array Uint32Array Uint8ClampedArray WeakMap ' +
    'WeakRef WeakSet Array BigInt Exclude Map Number Object Promise ReadonlySet Set String Uint8Array XdrCodec XdrOpaque constructor then ' +
    'Awaitable RpcCaller RpcCallOptions RpcContext RpcProcedure RpcService AbortSignal Error Symbol'
  ).split(' '),
)

function words(name: string): string[] {
  const parts = name.split('_').filter(part => part !== '')
  // ALL-CAPS names are split only at underscores.
  return /[a-z]/.test(name) ? parts : parts.map(part => part.toLowerCase())
}

export function pascalCase(name: string): string {
  const joined = words(name)
    .map(word => word[0]!.toUpperCase() + word.slice(1))
    .join('')
  return toIdentifier(joined, name)
}

/**
 * Converts to a property name: `dir_attributes` to `dirAttributes`, `CREATE3args` to `create3args`. Avoids names that
 * would set the prototype or make the value a thenable.
 */
export function propertyCase(name: string): string {
  const converted = camelWords(name)
  return /^[A-Za-z]/.test(converted) && converted !== 'then' ? converted : `${name}_`
}

/** Keeps an enum member's name, except `__proto__`, which would set the prototype in an object literal. */
export function memberName(name: string): string {
  return name === '__proto__' ? `${name}_` : name
}

/** Like {@link propertyCase}, for a method: also avoids `constructor`. */
function methodCase(name: string): string {
  const converted = propertyCase(name)
  return converted === 'constructor' ? `${converted}_` : converted
}

function camelWords(name: string): string {
  const [first = '', ...rest] = words(name)
  const head = first.replace(/^[A-Z][A-Z0-9]*(?=[a-z0-9_]|$)/, part => part.toLowerCase())
  const tail = rest.map(word => word[0]!.toUpperCase() + word.slice(1)).join('')
  return head.slice(0, 1).toLowerCase() + head.slice(1) + tail
}

function toIdentifier(converted: string, original: string): string {
  const name = /^[A-Za-z]/.test(converted) ? converted : original
  return RESERVED.has(name) ? `${name}_` : name
}

/** @returns the converted form of each name, or the original name if that form is a duplicate or is in `taken` */
export function convertNames(
  names: readonly string[],
  form: (name: string) => string,
  taken: ReadonlySet<string> = new Set(),
): ReadonlyMap<string, string> {
  const counts = new Map<string, number>()
  const distinct = [...new Set(names)]
  for (const name of distinct) counts.set(form(name), (counts.get(form(name)) ?? 0) + 1)
  return new Map(
    distinct.map(name => {
      const converted = form(name)
      const clashes = counts.get(converted)! > 1 || taken.has(converted)
      return [name, clashes ? toIdentifier(name, name) : converted]
    }),
  )
}

/** Returns method names for procedures, without a prefix that all share or that only means "procedure". */
export function methodNames(names: readonly string[]): ReadonlyMap<string, string> {
  const prefix = sharedPrefix(names)
  const short = names.map(name => name.slice(prefix.length))
  const forms = convertNames(short, methodCase)
  return new Map(names.map((name, at) => [name, forms.get(short[at]!)!]))
}

function sharedPrefix(names: readonly string[]): string {
  const [first = ''] = names
  if (names.length === 1) return /^[A-Za-z0-9]*proc[A-Za-z0-9]*_(?=[A-Za-z])/i.exec(first)?.[0] ?? ''
  const prefixes = [...first.matchAll(/_/g)].map(match => first.slice(0, match.index + 1))
  return (
    prefixes.findLast(prefix =>
      names.every(name => name.startsWith(prefix) && /^[A-Za-z]/.test(name.slice(prefix.length))),
    ) ?? ''
  )
}

/** Returns a version's name: version 3 of `NFS_PROGRAM` is `NfsV3`. */
export function versionName(program: string, version: number): string {
  const short = program.replace(/_?(PROGRAM|PROG|program|prog)$/, '')
  return `${pascalCase(short === '' ? program : short)}V${version}`
}

export function lowerFirst(name: string): string {
  return name.replace(/^[A-Z]+(?=[A-Z][a-z]|[0-9_]|$)|^[A-Z]/, head => head.toLowerCase())
}
