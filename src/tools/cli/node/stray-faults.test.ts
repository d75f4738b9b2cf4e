// @module-tag long
/** Modules whose timers and promises fail, in processes of their own: there the error would end everything. Needs the compiled command. */

import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { HANG_S } from '../../../../test/support/until.ts'
import { titled } from '../../../stack/host/testing/requirements.ts'

const MAIN = fileURLToPath(new URL('../../../../dist/cli/main.js', import.meta.url))
const compiled = existsSync(MAIN)
const why = compiled ? '' : 'dist is not built'

/** What the module does as it is opened. */
const OPEN = {
  'a timer that throws': 'open() { setTimeout(() => { throw new Error("stray") }, 1); return {} }',
  'a promise of Node that nobody awaits': 'open() { appendFile("/no/such/folder/stray", ""); return {} }',
  'an async open': 'async open() { throw new Error("stray") }',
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
      const look = (chunk = ''): void => {
        text += String(chunk)
        if (text.includes(what)) resolve()
      }
      look()
      child.stdout.on('data', look)
      child.stderr.on('data', look)
      void ended.then(code => reject(new Error(`ended with ${code}: ${text}`)))
    })
  const end = (): Promise<number | null> => {
    child.kill('SIGTERM')
    return ended
  }
  return { told, end }
}

describe.skipIf(!compiled)(titled('cli: a module fails outside its procedures', why), () => {
  it.each(Object.entries(OPEN))('%s: the module is taken off, and the node goes on', async (_what, open) => {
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
