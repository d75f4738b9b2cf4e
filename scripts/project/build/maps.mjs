// Source maps are a quarter of the installed package. The bundler maps every token, but no stack trace points at most.

import { decode, encode } from '@jridgewell/sourcemap-codec'

/** First characters of closing brackets and of literals, which neither call nor throw. */
const INERT = /[)\]}"\d]/y
/**
 * A variable that is only read or declared, as `a` and `b` in `a.call(b)`. A stack trace points at the property, the call or the
 * operator. But it does point at what is spread, iterated, destructured, constructed or thrown.
 */
const OPERAND =
  /(?<![.#]|\b(?:of|new|throw|await|extends) |\* |[\]}] = |(?:const|let) [{[][^=]*)[\w$]+(?=[;)\].]|,(?! \()|$| (?:[=!]==|[<>]=?|&&|\|\||\?\??) )/y

/** @param {string} line @param {number} column */
const isInert = (line, column) =>
  [INERT, OPERAND].some(token => {
    token.lastIndex = column
    return token.test(line)
  })

/**
 * Drops the mappings of inert tokens, unless they lead to a new line of the source.
 * @param {string} map as JSON @param {string} code the script that it describes @returns {string}
 */
export function thinMap(map, code) {
  const { mappings, ...rest } = JSON.parse(map)
  const lines = code.split('\n')
  const kept = decode(mappings).map((segments, line) =>
    // A segment has the column, the source and its line. Destructuring a million of them would be slow.
    segments.filter((segment, at) => {
      const before = at > 0 ? segments[at - 1] : undefined
      const isNewLine = segment[1] !== before?.[1] || segment[2] !== before?.[2]
      return isNewLine || !isInert(lines[line] ?? '', segment[0])
    }),
  )
  return JSON.stringify({ ...rest, mappings: encode(kept) })
}
