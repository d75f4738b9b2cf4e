/** The files that `putnext module new` writes. */

/** File contents by file name. */
export type Template = Readonly<Record<string, string>>

/**
 * @param name - module name: lower-case letters, digits and dashes
 * @param location - path of Putnext if the module links to it; null if the enclosing project provides Putnext
 */
export function moduleTemplate(name: string, version: string, location: string | null): Template {
  const id = name.replace(/-([a-z0-9])/g, (_dash, letter: string) => letter.toUpperCase())
  return {
    [`${name}.mjs`]: moduleText(name, id),
    [`${name}.test.mjs`]: testText(name, id),
    'package.json': packageText(name, version, location),
    'README.md': readmeText(name, location),
  }
}

const moduleText = (name: string, id: string): string => `// @ts-check
/**
 * ${name}: a protocol module. It counts the packets that pass, and can drop every Nth on its way up.
 *
 * Data passes as a message: a chain of blocks. \`messageBytes(mp)\` is its size, and \`getUint16(mp, offset)\` reads a field. A put
 * procedure hands each on with \`putnext\`, keeps it with \`putq\`, or frees it with \`freemsg\`: one of the three, once.
 * Types that a module does not know travel on unchanged.
 */
import { freemsg, M_DATA, putnext, readOptions } from 'putnext/streams'

// Try it: change 0 to 3 and save. The module then drops every third packet.
const EVERY = 0

/**
 * The state of one instance: \`q.state\` in both directions.
 * @typedef {object} State
 * @property {number} every drop every Nth packet on its way up; 0 for none
 * @property {number} turn packets since the last one that was dropped
 * @property {{ up: number, down: number, dropped: number }} counters
 */

/** @type {import('putnext/streams').ModuleInfo<State>} */
export const ${id} = {
  name: '${name}',
  // Water marks in bytes. This module queues nothing, so they never matter.
  hiwat: 65_536,
  lowat: 16_384,
  open: (_q, options) => ({ every: everyOf(options), turn: 0, counters: { up: 0, down: 0, dropped: 0 } }),
  close: () => {},
  read: { put: readPut },
  write: { put: writePut },
  counters: state => state.counters,
  configure: (q, options) => {
    q.state.every = everyOf(options)
  },
  describe: ({ every }) => ({ every }),
}

/**
 * Handles messages going up, from the device to IP.
 * @param {import('putnext/streams').Queue<State>} q
 * @param {import('putnext/streams').Mblk} mp
 */
function readPut(q, mp) {
  const state = q.state
  if (mp.type === M_DATA) {
    state.counters.up++
    if (state.every > 0 && ++state.turn >= state.every) {
      state.turn = 0
      state.counters.dropped++
      freemsg(mp)
      return
    }
  }
  putnext(q, mp)
}

/**
 * Handles messages going down, from IP to the device.
 * @param {import('putnext/streams').Queue<State>} q
 * @param {import('putnext/streams').Mblk} mp
 */
function writePut(q, mp) {
  if (mp.type === M_DATA) q.state.counters.down++
  putnext(q, mp)
}

/**
 * Reads the one option, and refuses any other.
 * @param {unknown} given
 */
function everyOf(given) {
  return readOptions('${name}', given, options => options.integer('every', 0, 1_000_000, EVERY))
}

/** For "putnext module check" and the test: whether every packet must pass, and options that must be refused. */
export const compliance = { transparent: EVERY < 1, bad: ['text', { evry: 1 }, { every: -1 }, { every: 1.5 }] }
`

const testText = (name: string, id: string): string => `// Run with: node --test
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { insertBetween, makeRig, makeTestRuntime, moduleCompliance, numberedPacket, packetNumber } from 'putnext/testing'
import { compliance, ${id} } from './${name}.mjs'

// Rules that every module must follow: order, flow control, control messages, memory.
for (const { name, run } of moduleCompliance(() => ${id}, compliance)) test(name, run)

test('drops every third packet on its way up, and none on its way down', () => {
  const runtime = makeTestRuntime()
  const rig = makeRig(runtime)
  const q = insertBetween(rig, ${id}, { every: 3 })
  for (let i = 1; i <= 6; i++) {
    rig.bottom.send(numberedPacket(runtime.arena, i))
    rig.top.send(numberedPacket(runtime.arena, i))
  }
  runtime.settle()
  assert.deepEqual(rig.top.got.map(packetNumber), [1, 2, 4, 5])
  assert.equal(rig.bottom.got.length, 6)
  assert.deepEqual(${id}.counters?.(/** @type {any} */ (q.state)), { up: 6, down: 6, dropped: 2 })
  // Closes the stream and checks that every block was freed.
  runtime.finish()
})
`

/**
 * The generated module uses the Putnext of the project that installs the module. The peer dependency is optional so
 * that npm does not try to fetch Putnext, which is in no registry. For development, the module's folder links to
 * Putnext.
 */
const putnextDependency = (version: string, location: string | null): object => ({
  peerDependencies: { putnext: `>=${version}` },
  peerDependenciesMeta: { putnext: { optional: true } },
  ...(location === null ? {} : { devDependencies: { putnext: `file:${location}` } }),
})

const packageText = (name: string, version: string, location: string | null): string => `${JSON.stringify(
  {
    name,
    version: '0.1.0',
    description: 'A protocol module for Putnext',
    keywords: ['putnext', 'putnext-module'],
    type: 'module',
    engines: { node: '>=26' },
    exports: `./${name}.mjs`,
    files: [`${name}.mjs`],
    scripts: { test: 'node --test' },
    ...putnextDependency(version, location),
  },
  null,
  2,
)}
`

const readmeText = (name: string, location: string | null): string => `# ${name}

A protocol module for Putnext, in plain JavaScript.

| command | what it does |
| --- | --- |
| \`node --test\` | its test |
| \`putnext module check ${name}.mjs\` | the rules that every module keeps |
| \`putnext plumb NODE push LINK ./${name}.mjs\` | on a link of a live node |
| \`putnext plumb NODE reload ./${name}.mjs --watch\` | the new version after each edit |
| \`putnext plumb NODE set LINK ${name} every=3\` | change its settings there |
| \`putnext plumb NODE\` | its counters |
| \`putnext plumb NODE pop LINK\` | off again |

## In another project

\`npm pack\` makes a package of it, and \`npm publish\` a public one. Where that is installed, its name is enough:

\`\`\`sh
npm install ./${name}-0.1.0.tgz
putnext plumb NODE push LINK ${name}
\`\`\`

In a lab's file: \`nodes: { n1: { modules: [${name}] } }\`.

${
  location === null
    ? 'Here the module uses the Putnext of the project around it.'
    : 'Here `node_modules/putnext` is a link to the Putnext that wrote this.'
}
`
