/** The manual's site: it builds without dead links, and its search finds the usual terms. */
import { type SpawnSyncReturns, spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { runInThisContext } from 'node:vm'
import { beforeAll, describe, expect, it } from 'vitest'
import { apiPageOf, entryPoints } from '../../scripts/project/site/api.mjs'
import { addressOf } from '../../scripts/project/site/pages.mjs'
import { CHECKED, importTool, ROOT } from '../../scripts/project/site/places.mjs'
import { SEARCH_OPTIONS } from '../../scripts/project/site/search.mjs'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'

/** Terms of the field and questions, each with the pages under docs/ that answer it. If one fails, mend the page's words. */
const TERMS: Record<string, string[]> = {
  'packet loss': ['guides/links'],
  'fault injection': ['guides/faults'],
  'zero copy': ['guides/sockets', 'guides/copy-avoidance'],
  GSO: ['guides/copy-avoidance', 'reference/packet', 'reference/modules'],
  Raft: ['distributed/cluster'],
  mTLS: ['operation/trust'],
  latency: ['guides/links'],
  'network partition': ['guides/faults', 'guides/simulate'],
  'congestion control': ['reference/congestion'],
  firewall: ['guides/filter'],
  WireGuard: ['guides/wireguard'],
  'load balancing': ['distributed/cluster-services'],
  'service discovery': ['distributed/cluster-services'],
  'distributed lock': ['distributed/leases'],
  'packet capture': ['guides/exec', 'guides/labs'],
  OSPF: ['guides/faults'],
  'virtual time': ['guides/simulate'],
  Prometheus: ['reference/node-config'],
  PXE: ['operation/centre'],
  troubleshooting: ['troubleshooting'],
  'How fast is it compared with the kernel?': ['benchmarks'],
  'How do I write a TCP server with the library?': ['guides/sockets'],
}

interface Index {
  search(query: string): { id: string }[]
}

/** VitePress sends functions to the browser as text, so they lose the scope of their module. */
function asInBrowser(options: object): object {
  const entries = Object.entries(options).map(([key, value]) => [
    key,
    typeof value === 'function' ? runInThisContext(`(${value})`) : value,
  ])
  return Object.fromEntries(entries)
}

/** Loads the index that VitePress built, as its search box does. */
async function loadIndex(): Promise<Index> {
  const chunks = `${CHECKED}/assets/chunks`
  const file = readdirSync(chunks).find(name => name.startsWith('@localSearchIndex'))
  const { default: json } = await import(pathToFileURL(`${chunks}/${file}`).href)
  const { default: MiniSearch } = await importTool('minisearch')
  const { options, searchOptions } = SEARCH_OPTIONS.miniSearch
  return MiniSearch.loadJSON(json, { ...asInBrowser(options), searchOptions: asInBrowser(searchOptions) })
}

const hasTools = spawnSync(`${ROOT}scripts/site`, ['--has-tools']).status === 0
const reason = hasTools ? '' : 'its tools are not installed (scripts/install-peers)'

describe.skipIf(reason !== '')(titleWithSkipReason('the site', reason), () => {
  let built: SpawnSyncReturns<string>
  let index: Index
  const firstThree = (query: string): string[] =>
    index
      .search(query)
      .slice(0, 3)
      .map(({ id }) => id.replace(/#.*/, ''))

  beforeAll(async () => {
    built = spawnSync(process.execPath, [`${ROOT}scripts/project/site/build.mjs`, '--check'], {
      encoding: 'utf8',
    })
    expect(built.stdout, built.stderr).toMatch(/^site: /m)
    index = await loadIndex()
  })

  it('has no dead link', () => {
    expect(built.status, built.stderr).toBe(0)
  })

  it.for(Object.entries(TERMS))('finds the page for "%s" among the first three results', ([term, pages]) => {
    const found = firstThree(term)
    const isFound = pages.some(page => found.includes(`/docs/${page}.html`))
    expect(isFound, `found ${found.join(', ')}`).toBe(true)
  })

  it('finds an export by its name', () => {
    expect(firstThree('formatAddress')).toContainEqual(expect.stringMatching(/^\/docs\/api\//))
  })

  it('has an API page for every entry point', () => {
    const found = index.search('putnext').map(({ id }) => id.replace(/#.*/, ''))
    const pages = entryPoints().map(({ name }) => addressOf(apiPageOf(name)))
    expect(pages.filter(page => !found.includes(page))).toEqual([])
    expect(pages.length).toBeGreaterThan(30)
  })
})
