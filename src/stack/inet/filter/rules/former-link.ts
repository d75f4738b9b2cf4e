/** Rewrites filter rules that name `tun0`, the one link that a lab's stack had up to 0.7.0. */
import { FORMER_LINK } from '../../../base/address/former-names.ts'
import { unquoted } from './tokens.ts'

/** A comment, a text in quotes, a word, or a sign. */
const TOKEN = /#[^\n]*|"[^"\n]*"|[$@]?[\w.-]+\*?|[!=]=|[^\s\\]/g
/** After these words, a name is not that of a link. */
const NON_LINK_KEYWORDS =
  'table inet ip ip6 chain jump goto set map counter name comment prefix define redefine'.split(' ')
const SELECTORS = ['iif', 'oif', 'iifname', 'oifname']

export const withoutComments = (rules: string): string =>
  rules.replace(TOKEN, token => (token.startsWith('#') ? '' : token))

function matchesFormerLink(word: string, links: readonly string[]): boolean {
  if (!word.endsWith('*')) return word === FORMER_LINK
  const start = word.slice(0, -1)
  return FORMER_LINK.startsWith(start) && !links.some(link => link.startsWith(start))
}

/**
 * @param links - the names that take its place
 * @returns the rules; null if one of them has no room for several names
 */
export function renameInRules(rules: string, links: readonly string[]): string | null {
  const tokens = [...rules.matchAll(TOKEN)].filter(([text]) => !text.startsWith('#'))
  const textAt = (i: number): string => tokens[i]?.[0] ?? ''
  const list = links.map(link => `"${link}"`).join(', ')
  const replacement = (i: number): string | null => {
    if (links.length === 1) return list
    const [before, after] = [textAt(i - 1), textAt(i + 1)]
    if (['{', ','].includes(before) && [',', '}'].includes(after)) return list
    const selector = ['==', '!=', 'eq', 'ne'].includes(before) ? textAt(i - 2) : before
    const isAlone = SELECTORS.includes(selector) || (before === '=' && after !== '.')
    return isAlone ? `{ ${list} }` : null
  }
  let renamed = ''
  let done = 0
  for (const [i, { 0: text, index }] of tokens.entries()) {
    if (!matchesFormerLink(unquoted(text), links) || NON_LINK_KEYWORDS.includes(textAt(i - 1))) continue
    const names = replacement(i)
    if (names === null) return null
    renamed += rules.slice(done, index) + names
    done = index + text.length
  }
  return renamed + rules.slice(done)
}

export const namesFormerLink = (rules: string): boolean => renameInRules(rules, ['eth0']) !== rules
