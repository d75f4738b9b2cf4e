import { FEATURES } from '../../src/entry/features.ts'
import {
  applyEditsStrictly,
  documentEdits,
  invertEdits,
} from '../../src/features/centre/service/config/changes.ts'
import {
  checkDocument,
  documentSchema,
  parseOrThrow,
} from '../../src/features/centre/service/config/document.ts'
import { buildNodeFile, OWN_KEYS, packagesIn } from '../../src/features/centre/service/config/node-file.ts'
import { ConfigResolver } from '../../src/features/centre/service/config/resolver.ts'
import { isSame, valueAt } from '../../src/features/centre/service/config/tree.ts'
import { assert, StackError } from '../../src/stack/base/errors.ts'
import type { FuzzTarget } from './target.ts'

const DOCUMENT = {
  version: 1,
  ownLabels: ['site'],
  groups: {
    all: { values: { limits: { ttl: 3 }, services: ['echo'] }, local: ['hosts."a.b"'] },
    base: {},
    web: {
      select: { role: ['web', 'db'] },
      include: ['base'],
      priority: 1,
      values: { modules: ['package:a'] },
    },
    'site=x': { values: { links: [{ name: 'e', mtu: 99 }], trust: { allow: {} }, tcp: null } },
  },
  nodes: { n1: { labels: { role: 'web' }, values: { services: { own: { g: 'package:g' } } } } },
}
const BEFORE = parseOrThrow(documentSchema, DOCUMENT, 'seed')
const OWN = { name: 'n1', trust: { root: 'r' }, modules: { trusted: ['k'] }, links: [{ name: 'e' }] }

/** Any document is refused, or can be applied and undone exactly, and leaves a node's identity alone. */
function run(input: Uint8Array): string {
  let config: typeof BEFORE
  try {
    config = parseOrThrow(documentSchema, JSON.parse(new TextDecoder().decode(input)), 'document')
    checkDocument(config)
  } catch (error) {
    if (error instanceof StackError || error instanceof SyntaxError) return error.name
    throw error
  }
  const edits = documentEdits(BEFORE, config)
  assert(isSame(applyEditsStrictly(BEFORE, edits), config), 'the edits give another document')
  assert(isSame(applyEditsStrictly(config, invertEdits(edits)), BEFORE), 'the undo gives another document')
  const node = { name: 'n1', groups: [], report: { labels: { site: 'x' } } }
  const file = buildNodeFile(FEATURES, OWN, new ConfigResolver(config, true).valuesOf(node))
  assert(
    OWN_KEYS.every(path => isSame(valueAt(file, path), valueAt(OWN, path))),
    'a key of the own file has changed',
  )
  return `${edits.length} ${packagesIn(file).length}`
}

export const targets: readonly FuzzTarget[] = [
  {
    name: 'centre-config',
    seeds: [
      DOCUMENT,
      { version: 1 },
      { version: 1, groups: { a: { include: ['b'] }, b: { values: { x: {} } } } },
    ].map(document => new TextEncoder().encode(JSON.stringify(document))),
    run,
  },
]
