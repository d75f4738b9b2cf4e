/** Words for a POSIX shell. */

/** Puts any text in single quotes. */
export const shellQuoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/** Quotes a word only if the shell would change it, for commands that users read. */
export const quoteIfNeeded = (word: string): string =>
  /^[\w%+,./:=@-]+$/.test(word) ? word : shellQuoted(word)
