// The site's search. VitePress makes each section of a page one entry of a MiniSearch index.
// It sends the functions under `miniSearch` to the browser as text, so they cannot use anything outside themselves.

import { API } from './places.mjs'

/**
 * Reduces the usual forms of a word to one: "balancer" and "balancing", "copies" and "copy".
 * Leaves out the filler of a question, so that "how do I add latency" searches for its last two words.
 * @param {string} word
 */
function processTerm(word) {
  const lower = word.toLowerCase()
  if (/^(?:an?|and|are|can|do|does|for|how|i|in|is|it|my|of|on|or|the|to|what|why|with)$/.test(lower))
    return null
  if (lower.length < 5) return lower
  return lower
    .replace(/ies$/, 'y')
    .replace(/([^su])s$/, '$1')
    .replace(/(?<=.{4})(?:ing|ed|er|ion|e)$/, '')
}

/**
 * Ranks guides above reference pages, and both above the generated API pages and side topics such as the internals.
 * @param {string} address of a section
 */
function boostDocument(address) {
  if (address.startsWith('/docs/api/')) return 0.2
  const asides = ['#', 'upgrading', 'course', 'architecture', 'internals', 'contributing']
  if (address.startsWith('/CHANGELOG') || asides.some(name => address.startsWith(`/docs/${name}`))) return 0.4
  return address.startsWith('/docs/reference/') ? 0.6 : 1
}

/** @param {string} term */
const isLong = term => term.length > 5

/**
 * Renders a page for the index, without the cost of highlighting its code.
 * @param {string} text @param {{ relativePath: string }} env @param {any} md markdown-it
 */
function renderForIndex(text, env, md) {
  // TypeDoc's pages have the same doc comments, and each would be found twice.
  if (env.relativePath.startsWith('docs/reference/api/')) return ''
  // An export or a member is one result, together with its "Parameters" and "Returns".
  const indexed = env.relativePath.startsWith(`${API}/`) ? text.replace(/^(?:#{4}|#{6}) .*$/gm, '') : text
  return md.renderer.render(md.parse(indexed, env), { ...md.options, highlight: null }, env)
}

export const SEARCH_OPTIONS = {
  miniSearch: {
    options: { fields: ['title', 'titles', 'text'], storeFields: ['title', 'titles'], processTerm },
    searchOptions: {
      // A question has words that its answer lacks. Sections with more of the words still rank first.
      combineWith: 'OR',
      prefix: true,
      // One wrong letter in a short word makes another word: GSO, GRO.
      fuzzy: isLong,
      boost: { title: 4, text: 2, titles: 1 },
      boostDocument,
    },
  },
  _render: renderForIndex,
}
