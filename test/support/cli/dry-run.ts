/** Runs `node run` with and without `--dry-run`, in a folder of files that lasts as long as the test file. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect } from 'vitest'
import { COMMANDS, GROUPS } from '../../../src/entry/commands.ts'
import { confText, peerSection } from '../driver/wireguard.ts'
import { until } from '../until.ts'
import { runLine, type Said } from './run-line.ts'

const FILES = {
  'picky.mjs': `const side = { put() {} }
    export const picky = { name: 'picky', hiwat: 2, lowat: 1, close() {}, read: side, write: side,
      open() { throw new Error('picky takes no such option') } }`,
  'writes.mjs': `import { writeFileSync } from 'node:fs'\nwriteFileSync(new URL('ran', import.meta.url), '')`,
  'none.mjs': 'export default { processors: 0, start() {} }',
  'throws.mjs': 'export default { start() { throw new Error("started") } }',
  'old.pcapng': 'kept',
  'wg.conf': confText(1, peerSection(2, 'AllowedIPs = 10.50.0.0/16')),
  'zero.conf': confText(1, 'Address = 10.13.13.0/24, 10.14.0.255/24, 10.14.0.255/25'),
  'reserved.conf': confText(1, 'Address = 0.1.0.2/24'),
}
export const wire = (more: object = {}) => ({
  name: 'w0',
  driver: 'wire',
  wire: 'lan',
  addresses: ['10.1.0.1/24'],
  ...more,
})
export const pushing = (module: unknown) => ({ links: [wire({ modules: [module] })] })
export const tunnel = (file: string) => ({ name: 'wg0', driver: 'wireguard', file })
export const serving = (services: object, more: object = {}) => ({ links: [wire()], services, ...more })

/** Call it once in each test file. */
export function dryRunFolder() {
  const root = mkdtempSync(join(tmpdir(), 'putnext-dry-'))
  const folder = join(root, 'files')
  afterAll(() => rmSync(root, { recursive: true }))

  mkdirSync(folder)
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text, { mode: 0o600 })

  function write(keys: object): string {
    const file = join(folder, 'n.yaml')
    writeFileSync(file, JSON.stringify({ version: 1, name: 'n', ...keys }))
    return file
  }

  const run = (words: string[], signal?: AbortSignal): Promise<Said> =>
    runLine({ commands: COMMANDS, groups: GROUPS }, words, {
      env: { PUTNEXT_STATE_DIR: root, PUTNEXT_TICKET_DIR: 'none' },
      ...(signal && { signal }),
    })

  /** Starts a node, and stops it if it comes up. */
  async function start(file: string): Promise<Said> {
    const stop = new AbortController()
    let said: Said | undefined
    const running = run(['node', 'run', file], stop.signal).then(result => (said = result))
    await until(async () => said !== undefined || (await run(['node', 'status', 'n'])).code === 0)
    stop.abort()
    return running
  }

  async function expectBothRefuse(reason: string, keys: object): Promise<void> {
    const file = write(keys)
    const refused = { code: expect.toSatisfy(code => code !== 0), stderr: expect.stringContaining(reason) }
    expect(await run(['node', 'run', file, '--dry-run'])).toMatchObject(refused)
    expect(await start(file)).toMatchObject(refused)
  }

  const refusal = async (keys: object): Promise<string> =>
    (await run(['node', 'run', write(keys), '--dry-run'])).stderr

  return { root, folder, write, run, start, expectBothRefuse, refusal }
}
