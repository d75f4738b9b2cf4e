/** Parses text into YAML nodes, with limits: a file that is too deep or too long is rejected as early as possible. */
import { Composer, type CST, type Document, LineCounter, Parser } from 'yaml'

/** Maximum nesting depth of lists and mappings. */
export const DEPTH_MAX = 100
/** Maximum number of tokens (words, punctuation and line ends) in a file. */
const TOKENS_MAX = 500_000
/** Most problems reported for one file. */
export const PROBLEMS_MAX = 50

/** A place in the text and what is wrong there. */
export interface YamlFault {
  readonly offset: number
  readonly message: string
}

interface YamlSyntax {
  /** The parsed document; `null` if the text is not valid YAML, and {@link errors} says why. */
  readonly document: Document | null
  readonly errors: readonly YamlFault[]
  readonly lines: LineCounter
}

class LimitReached extends Error {
  readonly offset: number

  constructor(offset: number, message: string) {
    super(message)
    this.offset = offset
  }
}

class BoundedParser extends Parser {
  private tokens = 0

  override *next(source: string): Generator<CST.Token, void> {
    yield* super.next(source)
    if (this.stack.length > DEPTH_MAX)
      throw new LimitReached(this.offset, `nested too deeply: at most ${DEPTH_MAX} levels`)
    if (++this.tokens > TOKENS_MAX)
      throw new LimitReached(this.offset, `too long: at most ${TOKENS_MAX} tokens`)
  }
}

/**
 * Parses YAML without checking for duplicate keys, which is quadratic in the parser. The code that reads the values
 * checks them.
 */
export function parseYaml(text: string): YamlSyntax {
  const lines = new LineCounter()
  const composer = new Composer({
    lineCounter: lines,
    prettyErrors: false,
    uniqueKeys: false,
    merge: true,
    resolveKnownTags: false,
  })
  let document: Document | null = null
  const errors: YamlFault[] = []
  try {
    for (const found of composer.compose(tokenize(text, lines), true, text.length)) {
      if (document !== null) {
        errors.push({
          offset: found.range[0],
          message: 'a second document begins here: a file may contain only one',
        })
        break
      }
      document = found
      errors.push(
        ...found.errors.slice(0, PROBLEMS_MAX).map(({ pos, message }) => ({ offset: pos[0], message })),
      )
    }
  } catch (error) {
    if (!(error instanceof LimitReached)) throw error
    return { document: null, errors: [error], lines }
  }
  if (errors.length === 0) return { document, errors, lines }
  return {
    document: null,
    errors: withCauses(likelyCauses(text), explainFaults(text, errors, lines), lines),
    lines,
  }
}

/** Common typing mistakes at the start of a line or value, each with its correction. */
const TYPOS: readonly (readonly [RegExp, (first: string, second: string) => string])[] = [
  [
    /^(?:- +)?([a-z_][\w-]*):([^\s:/]\S{0,40})/i,
    (key, value) => `a space is missing after the colon: write "${key}: ${value}"`,
  ],
  [/^-([a-z{[]\S{0,40})/i, entry => `a space is missing after the dash: write "- ${entry}"`],
  [
    /^(?:- +)?([a-z_][\w-]*) *= *(\S{1,40})/i,
    (key, value) => `YAML has a colon where this has "=": write "${key}: ${value}"`,
  ],
]

/** @returns how to correct text that was meant as a key or a list entry; null if it has none of the common mistakes */
export function findTypo(text: string): string | null {
  for (const [pattern, correction] of TYPOS) {
    const match = pattern.exec(text)
    if (match !== null) return correction(match[1]!, match[2] ?? '')
  }
  return null
}

/** Replaces the parser's messages about a line by one correction, where the mistake is a common one. */
function explainFaults(text: string, faults: readonly YamlFault[], lines: LineCounter): YamlFault[] {
  const corrected = new Set<number>()
  return faults.flatMap(fault => {
    const { line } = lines.linePos(fault.offset)
    const start = lines.lineStarts[line - 1] ?? 0
    const lineText = text.slice(start, lines.lineStarts[line])
    const written = lineText.trim()
    const isBareKey = /^[\w-]{1,40}$/.test(written) && fault.message.startsWith('Implicit')
    const message = findTypo(written) ?? (isBareKey ? `a colon is missing: write "${written}:"` : null)
    if (message === null) return [fault]
    if (corrected.has(line)) return []
    corrected.add(line)
    return [{ offset: start + lineText.indexOf(written), message }]
  })
}

/** Text that editors, browsers and chat programs insert and that is easy to overlook. */
const INVISIBLE_TEXT: readonly (readonly [RegExp, string])[] = [
  [/^\s*```/, 'this line is Markdown, not YAML: remove the lines with ```'],
  [/^ *\t/m, 'the indentation contains a tab: YAML allows only spaces'],
  [
    /[\u00A0\u2000-\u200B\u202F\u3000]/,
    'this is a special space character, often copied from a web page: replace it with a plain space',
  ],
]

/** Matches `- a -- b` with settings below it, which is invalid: a scalar cannot have settings. */
const LINK_WITH_SETTINGS =
  /^ *- +([^\s#]+?) *-- *([^\s#]+) *(?:#.*)?(?=\r?\n(?: *(?:#.*)?\r?\n)* +(impair|modules|mtu):)/gm

/** Finds likely causes of syntax errors. The parser reports only where it failed, which may be several lines later. */
function likelyCauses(text: string): YamlFault[] {
  const unseen = INVISIBLE_TEXT.flatMap(([pattern, message]) => {
    const match = pattern.exec(text)
    return match === null ? [] : [{ offset: match.index + match[0].length - 1, message }]
  })
  const links = [...text.matchAll(LINK_WITH_SETTINGS)].slice(0, PROBLEMS_MAX).map(match => ({
    offset: match.index + match[0].indexOf(match[1]!),
    message: `a link with settings is written {endpoints: [${match[1]}, ${match[2]}], ${match[3]}: …}`,
  }))
  return [...unseen, ...links]
}

/**
 * Merges known causes with the parser's faults. If the parser also failed on a cause's line, drops the parser's faults
 * from that line on, since they stem from the same mistake.
 */
function withCauses(
  causes: readonly YamlFault[],
  faults: readonly YamlFault[],
  lines: LineCounter,
): YamlFault[] {
  const lineOf = ({ offset }: YamlFault): number => lines.linePos(offset).line
  const confirmed = causes.filter(cause => faults.some(fault => lineOf(fault) === lineOf(cause)))
  const first = Math.min(...confirmed.map(lineOf))
  return [...causes, ...faults.filter(fault => lineOf(fault) < first)]
}

/** Yields tokens, but stops after the first errors: text that is not YAML at all has an error at every character. */
function* tokenize(text: string, lines: LineCounter): Generator<CST.Token> {
  let errors = 0
  for (const token of new BoundedParser(lines.addNewLine).parse(text)) {
    yield token
    if (token.type === 'error' && ++errors >= PROBLEMS_MAX) return
  }
}
