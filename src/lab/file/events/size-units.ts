/** Finds the unit of the sizes in the words of a table: in a column's name, in a comment, or behind a number. */

import { parseBytes } from '../../../stack/base/text/quantities.ts'

const LONG_PREFIX = '(?:kilo|mega|giga|tera|kibi|mebi|gibi|tebi)'
/** Units with a fixed number of bytes. */
export const SIZE_UNIT = `(?:(?:${LONG_PREFIX}-?|[kmgt]i?-?)?(?:bytes?|octets?|bits?)|[kmgt]i?b)`
export const PACKETS = '(?:packets|pkts?|segments|segs|frames|cells|mss|mtus?)'
const FACTOR = String.raw`(?:thousands|millions|log(?:10|2)?|[x×*] ?10+|10\^\d+)`
const UNIT = `(?<![a-z])(${SIZE_UNIT}|${PACKETS})(?![a-z])`

const IN_NAME = new RegExp(
  String.raw`(?<![a-z])(${SIZE_UNIT}|${PACKETS}|${FACTOR}|(?:packet|segment)(?! ?(?:size|len))|(?<=[([/]|size )[kmgb](?=[)\]]|$))(?![a-z])`,
  'gi',
)
/** "sizes are in KB", "unit: KB", "(KB)", "…, in KB", or the unit alone. */
const DECLARED = new RegExp(
  [
    String.raw`\b(?:sizes?|units?|values?|lengths?|column(?: \d)?)\W{1,9}(?:(?:are|is|all|given|measured|counted|expressed|in|of|number|units|multiples)\W{1,9}){0,5}${UNIT}`,
    String.raw`[([](?:in )?${UNIT}[)\]]`,
    String.raw`\bin ${UNIT}(?= ?(?:$|[,;.:(]|and\b))`,
    String.raw`\b(?:flow|message|the) sizes?\b[^.;,]{0,80} (?:in|as) (${SIZE_UNIT})(?![a-z]| flows)`,
    `^${UNIT}(?=$| ?[,;])`,
  ].join('|'),
  'gi',
)
/** A unit that is not that of the sizes: "mean 1.6 MB", "Gbit/s", "converted from packets". */
const INCIDENTAL_UNIT = new RegExp(
  String.raw`(?<!(?:units?|multiples|column|sizes? in)(?: of|:)? [\d.,]{0,9})\d[ -]?${UNIT}|${UNIT}(?:/s| per )|\b${PACKETS}[:= ]{1,3}\d+\W*$|\b(?:from|originally|was|were|not)(?: \w+){0,2} \(?${UNIT}`,
  'gi',
)
const SCALED = new RegExp(
  String.raw`\b(?:(?:units?|multiples|sizes? in)(?: of|:| ?=)? |size ?[([](?=\d+ ?\w+[)\]]))(\d[\d.,]* ?${UNIT}|${FACTOR})`,
  'i',
)

/** A unit that is not understood, right behind the name of the sizes: "size (words)", "sizes in K". */
const UNKNOWN_UNIT =
  /(?:sizes?|length|größe|taille)(?: ?[([](?:in )?| (?:are )?in )([kmg](?:i?o|i?bs)?|words|blocks|sectors|pages|chunks|1e\d+)(?=[)\],;]|$)/i

const unusualUnit = (text: string): string | undefined => (SCALED.exec(text) ?? UNKNOWN_UNIT.exec(text))?.[1]

/** Takes `sizeKB`, `size_kb` and `nbytes` apart. */
export const splitWords = (text: string): string =>
  text
    .replace(/(size|len|length|\bn|\bnum)(?=(?:in)?(?:[kmg]i?b|bytes|bits|packets|pkts))/gi, '$1 ')
    .replace(/\bin(?=[kmg]i?b)/gi, 'in ')
    .replace(/(?<=[a-z]{2})(?<!kilo|mega|giga|Kilo|Mega|Giga|[kmg]i)(?=[A-Z])/g, ' ')
    .replace(/[\s_]+/g, ' ')
    .trim()

const unitsBy = (pattern: RegExp, text: string): string[] =>
  [...text.matchAll(pattern)].map(match => match.slice(1).find(Boolean)!)

/** The units in the name of a column. In "packets of 1460 bytes", the bytes are none. */
export function unitsInName(name: string): string[] {
  const unusual = unusualUnit(splitWords(name))
  return unusual === undefined ? unitsBy(IN_NAME, splitWords(name).replace(INCIDENTAL_UNIT, ' ')) : [unusual]
}

/** The units that a sentence gives to the sizes. */
export function declaredUnits(sentence: string): string[] {
  const text = splitWords(sentence)
  const unusual = unusualUnit(text)
  return unusual === undefined ? unitsBy(DECLARED, text.replace(INCIDENTAL_UNIT, ' … ')) : [unusual]
}

/** The units that a sentence names for any purpose but an aside. */
export const mentionedUnits = (sentence: string): string[] =>
  unitsBy(new RegExp(UNIT, 'gi'), splitWords(sentence).replace(INCIDENTAL_UNIT, ' '))

/** @returns the bytes in one unit. `KB` is 1,000, as in `size=`. @throws RangeError if that is not certain */
export function bytesOfUnit(unit: string): number {
  if (new RegExp(`^(?:${PACKETS}|packet|segment)$`, 'i').test(unit))
    throw new RangeError(
      `the sizes count "${unit}", whose length is not known: multiply them by the bytes in one, ` +
        `as with awk '{print $1 * 1460, $2}', and call the column "bytes"`,
    )
  if (/^[KMGT]i?b$/.test(unit))
    throw new RangeError(`"${unit}" may be bits or bytes: write "${unit}it" or "${unit.slice(0, -1)}B"`)
  if (!new RegExp(`^(?:${SIZE_UNIT}|b)$`, 'i').test(unit))
    throw new RangeError(`"${unit}" is not a unit of size: give the sizes in bytes, kB, KiB, MB or MiB`)
  const [, prefix = '', binary] = /^(?:([kmgt])(i(?!lo|ga)|ebi)?)?/i.exec(unit)!
  return parseBytes(`1${prefix}${binary ? 'i' : ''}b`) / (/bits?$/i.test(unit) ? 8 : 1)
}
