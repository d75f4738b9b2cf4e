// Source maps are a quarter of the installed package. The bundler maps every token, but no stack trace points at most.

import { decode, encode } from '@jridgewell/sourcemap-codec'

/** First characters of closing brackets and of literals, which neither call nor throw. */
const INERT = /[)\]}"\d]/

/**
 * Drops the mappings of inert tokens, unless they lead to a new line of the source.
 * @param {string} map as JSON @param {string} code the script that it describes @returns {string}
 */
export function thinMap(map, code) {
  const { mappings, ...rest } = JSON.parse(map)
  const lines = code.split('\n')
  const kept = decode(mappings).map((segments, line) =>
    segments.filter(([column, source, sourceLine], at) => {
      const [, sourceBefore, lineBefore] = segments[at - 1] ?? []
      return source !== sourceBefore || sourceLine !== lineBefore || !INERT.test(lines[line]?.[column] ?? '')
    }),
  )
  return JSON.stringify({ ...rest, mappings: encode(kept) })
}
