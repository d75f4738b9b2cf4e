// @module-tag long
/** Modules whose timers and promises fail, in processes of their own: there the error would end everything. Needs the compiled command. */

import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { HANG_S } from '../../../../test/support/until.ts'
import { titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'

const MAIN = fileURLToPath(new URL('../../../../dist/cli/main.js', import.meta.url))
const compiled = existsSync(MAIN)
const why = compiled ? '' : 'dist is not built'

/** What the module does as it is opened. */
const OPEN = {
  'a timer that throws': 'open() { setTimeout(() => { throw new Error("stray") }, 1); return {} }',
  'a promise of Node that nobody awaits': 'open() { appendFile("/no/such/folder/stray", ""); return {} }',
  'an async open': 'async open() { throw new Error("stray") }',
}

const IMPORTING = "import { definePacketModule } from 'putnext/packet'\n"
const FILES = {
  'mine.mjs': `${IMPORTING}import * as ways from './second.mjs'
export default definePacketModule({ name: 'mine', open(options) { ways[options.text('way')]() }, up() {} })`,
  'innocent.mjs': `${IMPORTING}export default definePacketModule({ name: 'innocent', up() {} })`,
  'early.mjs': `${IMPORTING}import { createWriteStream } from 'node:fs'
createWriteStream('/no/such/early')
export default definePacketModule({ name: 'early', up() {} })`,
  'second.mjs': `import { createReadStream } from 'node:fs'
import { appendFile } from 'node:fs/promises'
export { default as dependency } from 'outer'
export const timer = () => setTimeout(() => { throw new Error('in a timer') })
export const text = () => setTimeout(() => { throw 'only a text' })
export const emitter = () => createReadStream('/no/such/emitter')
export const promise = () => appendFile('/no/such/promise', '')`,
  'node_modules/outer/index.js': "module.exports = require('inner')",
  'node_modules/inner/index.js':
    "module.exports = () => setTimeout(() => { throw new Error('in a package') })",
}
/** The exports of `second.mjs`, with the reason of each one's failure. */
const WAYS = {
  timer: 'in a timer',
  text: 'only a text',
  emitter: '/no/such/emitter',
  promise: '/no/such/promise',
  dependency: 'in a package',
}

let directory: string
let env: NodeJS.ProcessEnv

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-stray-'))
  env = { ...process.env, PUTNEXT_STATE_DIR: directory }
})

afterEach(() => rmSync(directory, { recursive: true }))

function writeModule(open: string): void {
  const text = `import { appendFile } from 'node:fs/promises'
import { putnext } from 'putnext/streams'
const side = { put: putnext }
export const stray = { name: 'stray', hiwat: 65536, lowat: 16384, ${open}, close() {}, read: side, write: side }
`
  writeFileSync(join(directory, 'stray.mjs'), text)
}

function putnext(...words: string[]): { code: number | null; text: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...words], { env, encoding: 'utf8' })
  return { code: status, text: stdout + stderr }
}

/** Runs a command that stays; `told` waits until it has said something. */
function start(...words: string[]): {
  told: (what: string) => Promise<void>
  end: () => Promise<number | null>
} {
  const child = spawn(process.execPath, [MAIN, ...words], { env, stdio: ['ignore', 'pipe', 'pipe'] })
  const ended = new Promise<number | null>(resolve => child.on('exit', resolve))
  let text = ''
  const told = (what: string): Promise<void> =>
    new Promise((resolve, reject) => {
      const poll = (chunk = ''): void => {
        text += String(chunk)
        if (text.includes(what)) resolve()
      }
      poll()
      child.stdout.on('data', poll)
      child.stderr.on('data', poll)
      void ended.then(code => reject(new Error(`ended with ${code}: ${text}`)))
    })
  const end = (): Promise<number | null> => {
    child.kill('SIGTERM')
    return ended
  }
  return { told, end }
}

describe.skipIf(!compiled)(titleWithSkipReason('cli: a module fails outside its procedures', why), () => {
  it.each(Object.entries(OPEN))('%s: the link is stopped, and the node goes on', async (_what, open) => {
    writeModule(open)
    const file = join(directory, 'n1.yaml')
    writeFileSync(
      file,
      'version: 1\nname: n1\nlinks: [{name: w0, driver: wire, wire: lan, modules: [./stray.mjs]}]\n',
    )
    const node = start('node', 'run', file)
    await node.told('ready: n1')
    await node.told('w0/stray.read threw and was removed')
    expect(putnext('plumb', 'n1')).toMatchObject({
      code: 0,
      text: expect.stringContaining('├─ ip\n├─ stray  failed: no data passes\n└─ wire'),
    })
    expect(await node.end()).toBe(0)
  })

  it.each([
    ['only its own file', []],
    ['an innocent module', ['./innocent.mjs']],
  ])('an error of an imported file belongs to its module, on a node that has %s', async (_what, others) => {
    for (const [name, text] of Object.entries(FILES)) {
      mkdirSync(dirname(join(directory, name)), { recursive: true })
      writeFileSync(join(directory, name), text)
    }
    const links = [
      { name: 'w0', driver: 'wire', wire: 'w0', addresses: ['10.0.0.1/24'] },
      { name: 'w1', driver: 'wire', wire: 'w1', modules: others },
    ]
    writeFileSync(join(directory, 'n1.yaml'), JSON.stringify({ version: 1, name: 'n1', links }))
    const node = start('node', 'run', join(directory, 'n1.yaml'))
    onTestFinished(async () => void (await node.end()))
    await node.told('ready: n1')
    // Each push takes the place of the instance that has failed.
    for (const [way, reason] of Object.entries(WAYS)) {
      putnext('plumb', 'n1', 'push', 'w0', join(directory, 'mine.mjs'), `way=${way}`)
      await node.told(reason)
      const { code, text } = putnext('node', 'status', 'n1', '--json')
      expect([way, code, JSON.parse(text).result.failedModules]).toMatchObject([
        way,
        3,
        [{ module: 'mine', stream: 'w0', isStopped: true, reason: expect.stringContaining(reason) }],
      ])
    }
    // The top level of this file fails before, or after, its module opens.
    putnext('plumb', 'n1', 'push', 'w1', join(directory, 'early.mjs'))
    expect(putnext('node', 'status', 'n1').text).toMatch(/mine failed on w0 at \S+inner\/index\.js:1,/)
  })

  it('a lab in one process goes on, too', async () => {
    writeModule(OPEN['a promise of Node that nobody awaits'])
    const file = join(directory, 'lab.yaml')
    writeFileSync(file, 'version: 1\nname: two\nnodes: {a: , b: }\nlinks: [a -- b]\n')
    const lab = start('lab', 'up', file, '--mode', 'inproc')
    await lab.told('is up in this process')
    putnext('plumb', 'two/b', 'push', 'eth0', join(directory, 'stray.mjs'))
    expect(putnext('node', 'status', 'two/b', '--events').text).toContain(
      'eth0/stray.read threw and was removed',
    )
    putnext('plumb', 'two/b', 'dismiss')
    expect(putnext('ping', 'two/a', 'b', '--count', '1', '-W', `${HANG_S}s`).code).toBe(0)
    expect(await lab.end()).toBe(0)
  })
})
