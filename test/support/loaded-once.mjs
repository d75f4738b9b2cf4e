/** Runs nodes whose files import each other, under Node's own loader, and prints what each story saw. */
import { mkdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { checkNodeConfig, Node } from 'putnext/node'

/** @type {Record<string, unknown>} */
const seen = {}
let folder = ''
let second = Math.ceil(Date.now() / 1_000)
/** The files that ran in this story, in order. @type {string[]} */
let ran = []

/** @param {string} name @param {string[]} lines */
function write(name, ...lines) {
  writeFileSync(`${folder}/${name}`, [...lines, `globalThis.ran('${name}')`].join('\n'))
  utimesSync(`${folder}/${name}`, ++second, second)
}

/** @param {string} name */
const module = name =>
  `{ name: '${name}', hiwat: 2, lowat: 1, open: () => ({}), close() {}, read: { put() {} }, write: { put() {} } }`
/** @param {string[]} lines */
const wall = (...lines) => write('wall.mjs', ...lines, `export default ${module('wall')}`)
/** @param {string} from */
const admin = from => write('admin.mjs', `import '${from}'`, 'export default { start() {} }')
const WITH_ADMIN = { modules: ['wall.mjs'], services: { own: { admin: './admin.mjs' } } }

/** @param {string} name @param {(start: (settings: object) => Promise<Node>) => Promise<unknown>} tell */
async function story(name, tell) {
  folder = resolve(`${Object.keys(seen).length} (100%)`)
  mkdirSync(folder)
  ran = []
  /** @type {Node[]} */
  const nodes = []
  /** @param {object} settings */
  const start = async settings => {
    const config = checkNodeConfig({ version: 1, name: 'n1', arena: { size: '4MiB' }, ...settings })
    const node = await Node.start(config, { shim: null, directory: folder })
    nodes.push(node)
    return node
  }
  const told = await tell(start).catch(error => `${error.message}; ${error.hint}`)
  const events = nodes
    .flatMap(node => node.events.since())
    .filter(({ name }) => name === 'module.old-version')
  const text = JSON.stringify({ ran, logged: events.map(({ text }) => text), told })
  seen[name] = JSON.parse(text.replaceAll(`${folder}/`, ''))
  for (const node of nodes) await node.close()
}

Object.assign(globalThis, { ran: (/** @type {string} */ name) => ran.push(name) })
/** @param {Node} node */
const reload = async (node, file = 'wall.mjs') => (await node.reloadModules(file, folder))[0]?.warnings

await story('link', async start => {
  wall()
  symlinkSync('wall.mjs', `${folder}/link.mjs`)
  admin('./none/../link.mjs')
  await start(WITH_ADMIN)
})
await story('serviceFirst', async start => {
  wall()
  admin('./wall.mjs')
  await (await start({ services: WITH_ADMIN.services })).loadModules('wall.mjs', folder)
})
await story('reload', async start => {
  wall()
  admin('./wall.mjs')
  const node = await start(WITH_ADMIN)
  wall()
  return reload(node)
})
await story('nextNode', async start => {
  wall()
  admin('./wall.mjs')
  await start(WITH_ADMIN)
  wall()
  await start(WITH_ADMIN)
})
await story('importedThenEdited', async start => {
  wall()
  write('outer.mjs', "import './wall.mjs'", `export default ${module('outer')}`)
  const node = await start({ modules: ['outer.mjs'] })
  wall()
  return reload(node)
})
await story('helper', async start => {
  write('state.mjs')
  write('deep.mjs')
  write('helper.mjs', "import './deep.mjs'")
  wall("import './state.mjs'", "import './helper.mjs'")
  const node = await start({ modules: ['wall.mjs'] })
  write('deep.mjs')
  await reload(node)
  return reload(node)
})
await story('circle', async start => {
  write('helper.mts', "import './wall.mjs'")
  wall("import './helper.mts'")
  const node = await start({ modules: ['wall.mjs'] })
  write('helper.mts', "import './wall.mjs'", 'export const more: number = 1')
  return reload(node)
})
await story('requiredHelper', async start => {
  write('deep.cjs')
  write('helper.cjs', "require('./deep.cjs')")
  wall("import './helper.cjs'")
  const node = await start({ modules: ['wall.mjs'] })
  write('deep.cjs')
  return reload(node)
})
await story('mendedHelper', async start => {
  wall("import './helper.mjs'")
  const node = await start({})
  await reload(node).catch(() => {})
  write('helper.mjs', 'no syntax')
  await reload(node).catch(() => {})
  write('helper.mjs')
  return reload(node)
})
await story('installed', async start => {
  mkdirSync(`${folder}/node_modules/one`, { recursive: true })
  writeFileSync(`${folder}/node_modules/one/package.json`, '{}')
  write('node_modules/one/index.js')
  wall("import 'one'")
  const node = await start({ modules: ['wall.mjs'] })
  write('node_modules/one/index.js')
  return reload(node)
})
await story('newExport', async start => {
  write('helper.mjs', 'export {}')
  wall("import './helper.mjs'")
  const node = await start({ modules: ['wall.mjs'] })
  write('helper.mjs', 'export const more = 1')
  wall("import { more } from './helper.mjs'")
  return reload(node)
})
await story('sharedState', async start => {
  write('state.mjs')
  wall("import './state.mjs'")
  admin('./state.mjs')
  const node = await start(WITH_ADMIN)
  wall("import './state.mjs'")
  return reload(node)
})
await story('commonJs', async start => {
  write('wall.cjs', `module.exports = ${module('wall')}`)
  const node = await start({ modules: ['wall.cjs'] })
  write('wall.cjs', `module.exports = ${module('wall')}`)
  return reload(node, 'wall.cjs')
})
await story('typeScript', async start => {
  write('wall.mts', `export default ${module('wall')} as object`)
  admin('./wall.mts')
  await start({ ...WITH_ADMIN, modules: ['wall.mts'] })
})
await story('program', async start => {
  wall()
  await import(pathToFileURL(`${folder}/wall.mjs`).href)
  wall()
  await start({ modules: ['wall.mjs'] })
})
await story('programAndTwoNodes', async start => {
  write('wall.mjs', `export default ${module('old')}`)
  await import(pathToFileURL(`${folder}/wall.mjs`).href)
  wall()
  const nodes = await Promise.all([start({}), start({})])
  await Promise.all(nodes.map(node => node.loadModules('wall.mjs', folder)))
  return nodes.map(node => node.runtime.registry.find('wall').name)
})
await story('programFailed', async start => {
  wall("throw new Error('old')")
  await import(pathToFileURL(`${folder}/wall.mjs`).href).catch(() => {})
  wall()
  await start({ modules: ['wall.mjs'] })
})
await story('programAndOlderFile', async start => {
  wall()
  await import(pathToFileURL(`${folder}/wall.mjs`).href)
  wall()
  utimesSync(`${folder}/wall.mjs`, 0, 0)
  await start({ modules: ['wall.mjs'] })
})
console.log(JSON.stringify(seen))
