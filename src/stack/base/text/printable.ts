/**
 * Keeps foreign text, as from a peer, a module or a name, from controlling a terminal or forging a line of a log. A
 * hidden character becomes an escape such as `\u001b`, so a string in JSON or YAML keeps its value.
 */

/**
 * Characters that end a line, move a terminal's cursor or are invisible. Excludes the zero-width joiner and non-joiner,
 * which occur in words and emoji.
 */
const UNPRINTABLE = /[\p{Cc}\p{Zl}\p{Zp}]|(?![\u200c\u200d])\p{Cf}/gu
/** A quick test, since nearly all text has no such character. */
const MAYBE_UNPRINTABLE = /[^\t\n -~]/

const escapeUnicode = (hidden: string): string =>
  hidden.replace(/./gs, unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)

/** For a text that must stay on its line. */
export const printable = (text: string): string =>
  text.replace(UNPRINTABLE, hidden => (hidden === '\n' ? '\\n' : escapeUnicode(hidden)))

/** Keeps tabs and line ends, of which CRLF becomes LF. */
export function printableLines(text: string): string {
  if (!MAYBE_UNPRINTABLE.test(text)) return text
  return text
    .replaceAll('\r\n', '\n')
    .replace(UNPRINTABLE, hidden => ('\t\n'.includes(hidden) ? hidden : escapeUnicode(hidden)))
}

/** For one entry of a log, such as a stack trace. Its further lines are indented, so none passes for another entry. */
export const printableEntry = (text: string): string => printableLines(text).replace(/\n(?=\S)/g, '\n  ')
