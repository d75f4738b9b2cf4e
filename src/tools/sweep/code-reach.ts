/** Reads from the names in a user's file whether it can leave state in its thread that no comparison would find. */
import { tokenizer, tokTypes } from 'acorn'

/** The globals that keep all their state in their properties, and start no work that outlasts a run. */
const PLAIN_GLOBALS = new Set(
  `Object Array Number Boolean String Symbol BigInt Date Promise RegExp JSON Math Intl Reflect Proxy Iterator Temporal
  Map Set WeakMap WeakSet WeakRef ArrayBuffer SharedArrayBuffer DataView DisposableStack AsyncDisposableStack
  Infinity NaN undefined parseFloat parseInt isFinite isNaN escape unescape atob btoa structuredClone queueMicrotask
  decodeURI decodeURIComponent encodeURI encodeURIComponent Buffer URL URLSearchParams TextEncoder TextDecoder
  console crypto`.split(/\s+/),
)
const isPlainGlobal = (name: string): boolean =>
  PLAIN_GLOBALS.has(name) || /(?:Error|\dArray|ClampedArray)$/.test(name)

/** The ways from a module's arguments to built-in modules, whose declarations and default settings all runs share. */
const TO_BUILT_INS = String.raw`(?:info(?! \. name )|stream(?! \. runtime )|next|back|forward|registry|streams)`

/** Each of these matches the tokens of a file, with a space around each. */
const HIDDEN_STATE = [
  // The classes of the objects that a module is given.
  / (?:getPrototypeOf|__proto__|\. constructor) /,
  // Built-in modules, through a property or a destructuring pattern.
  new RegExp(String.raw` [.[] ${TO_BUILT_INS} (?!\( )| [{,] ${TO_BUILT_INS} [^()}]*\}`),
  // Node's loader.
  / (?:require \.|module \. (?!exports ))/,
  // The URL of a file differs between runs, unlike its path.
  /(?<! (?:fileURLToPath \(|URL \( \S+ ,)) import \. meta (?!\. (?:dirname|filename) )/,
]
/** The thread's end closes such files. */
const OPEN_FILES = / (?:node:)?fs(?:\/promises)? /
const OPENS = / (?:open|openSync|opendir|opendirSync|watch|watchFile|create\w+Stream|\w+Stream) /

export interface CodeReach {
  /** Its identifiers, properties and strings. */
  readonly names: ReadonlySet<string>
  /** The globals that it may use. */
  readonly globals: ReadonlySet<string>
}

function tokenize(text: string): { text: string; isName: boolean }[] {
  return Array.from(tokenizer(text, { ecmaVersion: 'latest' }), token => ({
    text: String(Reflect.get(token, 'value') ?? token.type.label).replace('?.', '.'),
    isName: token.type === tokTypes.name,
  }))
}

/**
 * A local variable with the name of a global counts as that global, which costs only time.
 * @returns null if the code may leave hidden state, or cannot be read
 */
export function analyzeReach(code: string, isGlobal: (name: string) => boolean): CodeReach | null {
  let tokens: ReturnType<typeof tokenize>
  try {
    tokens = tokenize(code)
  } catch {
    return null
  }
  const texts = tokens.map(({ text }) => text)
  const line = ` ${texts.join(' ')} `
  if (HIDDEN_STATE.some(pattern => pattern.test(line))) return null
  if (OPEN_FILES.test(line) && OPENS.test(line)) return null
  const globals = new Set<string>()
  for (const [i, { text, isName }] of tokens.entries()) {
    const isEnvironment = text === 'process' && texts[i + 1] === '.' && texts[i + 2] === 'env'
    if (isName && texts[i - 1] !== '.' && !isEnvironment && isGlobal(text)) globals.add(text)
  }
  return globals.values().every(isPlainGlobal) ? { names: new Set(texts), globals } : null
}
