// @module-tag long
/** `--dry-run` with the keys and services of the distributed layer. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { dryRunFolder, serving } from '../../../../test/support/cli/dry-run.ts'
import { TestAuthority } from '../../../../test/support/trust.ts'

const { expectBothRefuse, folder, refusal, run, write } = dryRunFolder()
const trust = new TestAuthority().config('n')

describe('--dry-run', () => {
  it.each<[string, object]>([
    ['gone.crt', { trust: { ...trust, certificate: 'gone.crt' } }],
    ['trust', { trust: { ...trust, key: new TestAuthority().config('other').key } }],
    ['trust.authority', { trust: { ...trust, authority: 'no address' } }],
    ['gone.pub', { centre: { address: '127.0.0.1', trusted: ['gone.pub'] } }],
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
    ['old.pcapng', serving({ store: { directory: 'old.pcapng/data' } })],
  ])('refuses as the start does: %s', expectBothRefuse)

  it('refuses a file in place of the folder of jobs, or of the audit log', async () => {
    const jobs = { store: { directory: 'data' }, member: true, jobs: { directory: 'old.pcapng' } }
    expect(await refusal(serving(jobs, { cluster: { name: 'c' } }))).toContain('services.jobs.directory')
    expect(await refusal({ trust, audit: { directory: 'old.pcapng' } })).toContain('audit.directory')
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
})
