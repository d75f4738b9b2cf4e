/** `--dry-run` and a start agree on each file, and the dry run changes nothing. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { runLine, type Said } from '../../../../test/support/cli/run-line.ts'
import { confText, peerSection } from '../../../../test/support/driver/wireguard.ts'
import { TestAuthority } from '../../../../test/support/trust.ts'
import { until } from '../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../commands.ts'

const root = mkdtempSync(join(tmpdir(), 'putnext-dry-'))
const folder = join(root, 'files')
afterAll(() => rmSync(root, { recursive: true }))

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
  'reserved.conf': confText(1, 'Address = 240.0.0.2/24'),
}
mkdirSync(folder)
for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text, { mode: 0o600 })

const trust = new TestAuthority().config('n')
const wire = (more: object = {}) => ({
  name: 'w0',
  driver: 'wire',
  wire: 'lan',
  addresses: ['10.1.0.1/24'],
  ...more,
})
const pushing = (module: unknown) => ({ links: [wire({ modules: [module] })] })
const tunnel = (file: string) => ({ name: 'wg0', driver: 'wireguard', file })
const serving = (services: object, more: object = {}) => ({ links: [wire()], services, ...more })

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

describe('--dry-run', () => {
  it.each<[string, object]>([
    ['picky takes no such option', pushing('./picky.mjs')],
    ['integrity', pushing({ integrity: { nothing: 1 } })],
    ['capture', pushing({ capture: { snaplen: -1 } })],
    ['gone', pushing({ capture: { file: join(folder, 'gone/a.pcapng') } })],
    ['oops', pushing({ filter: { rules: 'table t { oops }' } })],
    ['picky takes', { links: [tunnel('wg.conf')], autopush: { wireguard: ['./picky.mjs'] } }],
    ['autopush.udp[0]: impair', { autopush: { udp: [{ impair: { loss: 7 } }] } }],
    ['reserved.conf:4: Address', { links: [tunnel('reserved.conf')] }],
    ['has the address already', { links: [wire({ addresses: ['10.9.0.1/16'] }), tunnel('wg.conf')] }],
    ['on no subnet', { links: [tunnel('wg.conf')], routes: [{ to: 'default', via: '192.0.2.1' }] }],
    ['route to 10.50', { links: [tunnel('wg.conf')], routes: [{ to: '10.50.0.0/16', link: 'wg0' }] }],
    ['gone.crt', { trust: { ...trust, certificate: 'gone.crt' } }],
    ['trust', { trust: { ...trust, key: new TestAuthority().config('other').key } }],
    ['trust.authority', { trust: { ...trust, authority: 'no address' } }],
    ['gone.pub', { centre: { address: '127.0.0.1', trusted: ['gone.pub'] } }],
    ['longer than', { control: join(root, 'x'.repeat(120)) }],
    ['no directory', serving({ files: { directory: 'gone' } })],
    ['10.2.0.1', serving({ files: { directory: '.', address: '10.2.0.1' } })],
    ['10.2.0.1', serving({ view: { address: '10.2.0.1', ticket: 'a-long-enough-ticket' } })],
    ['audit log', serving({ view: { plumb: true } }, { trust, audit: { directory: 'log' } })],
    ['gone', serving({ nfs: { exports: { a: { directory: 'gone' } } } })],
    ['needs a certificate', serving({ authority: { directory: 'ca' } })],
    ['gone', serving({ authority: { directory: 'gone' } }, { trust })],
    ['there is no link w9', serving({ boot: { directory: 'boot', links: ['w9'] } })],
    ['gone.pub', serving({ store: { directory: '../data' }, centre: { trusted: ['gone.pub'] } })],
    [
      'no function start',
      serving({ store: { directory: '../data' }, names: true, programs: { a: './picky.mjs' } }),
    ],
    ['gone.mjs', serving({ app: './gone.mjs' })],
    ['"processors" is 0', serving({ own: { a: './none.mjs' } })],
    ['old.pcapng', serving({ store: { directory: 'old.pcapng/data' } })],
  ])('refuses as the start does: %s', async (reason, keys) => {
    const file = write(keys)
    const refusal = { code: expect.toSatisfy(code => code !== 0), stderr: expect.stringContaining(reason) }
    expect(await run(['node', 'run', file, '--dry-run'])).toMatchObject(refusal)
    expect(await start(file)).toMatchObject(refusal)
  })

  it("refuses a program's syntax error, a file in place of the folder of jobs, and a kernel's route", async () => {
    const refusal = async (keys: object) => (await run(['node', 'run', write(keys), '--dry-run'])).stderr
    writeFileSync(join(folder, 'broken.mjs'), 'const = 1')
    expect(await refusal(serving({ app: './broken.mjs' }))).toContain('broken.mjs does not load')
    const jobs = { store: { directory: 'data' }, member: true, jobs: { directory: 'old.pcapng' } }
    expect(await refusal(serving(jobs, { cluster: { name: 'c' } }))).toContain('services.jobs.directory')
    const kernel = { addresses: ['10.1.0.1/24'], routes: [{ to: 'default', via: '10.2.0.2' }] }
    expect(await refusal({ links: [{ name: 't0', driver: 'tun', kernel }] })).toContain('on no subnet')
  })

  it('passes a tunnel with the first and last address of a subnet, which starts', async () => {
    const file = write({ links: [tunnel('zero.conf')], routes: [{ to: 'default', via: '10.13.13.1' }] })
    expect(await run(['node', 'run', file, '--dry-run'])).toMatchObject({ code: 0 })
    expect(await start(file)).toMatchObject({ code: 0 })
  })

  it('opens no device, writes no file and runs no program', async () => {
    const capture = { capture: { file: join(folder, 'old.pcapng') } }
    const file = write({
      ...{ trust, audit: { directory: 'log' }, centre: '127.0.0.1', ipc: join(folder, 'ipc'), processors: 2 },
      links: [
        { name: 't0', driver: 'tun', netns: 'gone', addresses: ['10.1.0.1/24'], modules: [capture] },
        { name: 'e0', driver: 'ethernet', dhcp: true, leaseFile: 'lease' },
      ],
      routes: [{ to: '10.7.0.0/16', via: '192.0.2.1' }],
      cluster: { name: 'c' },
      services: {
        ...{ echo: true, iperf: true, rpcbind: true, etcd: true, names: true, dns: true, member: true },
        ...{ mapreduce: true, centre: true, console: true, view: true, app: './writes.mjs' },
        files: { directory: '.', address: '192.0.2.7' },
        store: { directory: 'data', kernel: true, replicated: true },
        own: { mine: './throws.mjs' },
        witness: { directory: 'witness' },
        election: { members: { n: '10.1.0.1' } },
        nfs: { exports: { a: { directory: '.' } } },
        jobs: { directory: 'jobs' },
        boot: { directory: 'boot', links: ['e0'] },
      },
    })
    const before = readdirSync(folder)
    expect(await run(['node', 'run', file, '--dry-run'])).toMatchObject({ code: 0, stderr: '' })
    expect(readdirSync(folder)).toEqual(before)
    expect(readFileSync(join(folder, 'old.pcapng'), 'utf8')).toBe('kept')
  })

  it.each(['netns', 'inproc'])('of a lab starts each node too: %s', async mode => {
    const lab = (a: object) =>
      run(['lab', 'up', '--dry-run', write({ mode, nodes: { a, b: {} }, links: ['a -- b'] })])
    expect((await lab({ modules: ['./picky.mjs'] })).stderr).toMatch(/node a: .*picky takes no such option/)
    expect((await lab({ services: { files: { directory: 'gone' } } })).stderr).toContain(
      'node a: there is no directory',
    )
    expect(await lab({ services: { app: './writes.mjs', own: { mine: './throws.mjs' } } })).toMatchObject({
      code: 0,
    })
    expect(readdirSync(folder)).not.toContain('ran')
  })
})
