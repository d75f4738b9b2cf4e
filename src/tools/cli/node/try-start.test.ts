// @module-tag long
/** `--dry-run` and a start agree on each file, and the dry run changes nothing. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { describe, expect, it } from 'vitest'
import { dryRunFolder, pushing, serving, tunnel, wire } from '../../../../test/support/cli/dry-run.ts'

const { expectBothRefuse, folder, refusal, root, run, start, write } = dryRunFolder()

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
    ['longer than', { control: join(root, 'x'.repeat(120)) }],
    ['no directory', serving({ files: { directory: 'gone' } })],
    ['10.2.0.1', serving({ files: { directory: '.', address: '10.2.0.1' } })],
    ['10.2.0.1', serving({ view: { address: '10.2.0.1', ticket: 'a-long-enough-ticket' } })],
    ['gone.mjs', serving({ app: './gone.mjs' })],
    ['"processors" is 0', serving({ own: { a: './none.mjs' } })],
  ])('refuses as the start does: %s', expectBothRefuse)

  it("refuses a program's syntax error, and a kernel's route", async () => {
    writeFileSync(join(folder, 'broken.mjs'), 'const = 1')
    expect(await refusal(serving({ app: './broken.mjs' }))).toContain('broken.mjs does not load')
    const kernel = { addresses: ['10.1.0.1/24'], routes: [{ to: 'default', via: '10.2.0.2' }] }
    expect(await refusal({ links: [{ name: 't0', driver: 'tun', kernel }] })).toContain('on no subnet')
  })

  it('passes a tunnel with the first and last address of a subnet, which starts', async () => {
    const file = write({ links: [tunnel('zero.conf')], routes: [{ to: 'default', via: '10.13.13.1' }] })
    expect(await run(['node', 'run', file, '--dry-run'])).toMatchObject({ code: 0 })
    expect(await start(file)).toMatchObject({ code: 0 })
  })

  it('warns of modules that would never run, and does not say that nothing is wrong', async () => {
    const output = await run(['node', 'run', write({ autopush: { serial: ['null'] } }), '--dry-run'])
    expect(output.code).toBe(0)
    expect(output.stderr).toContain('no driver is named "serial"')
    expect(output.stdout).toContain('it can start, with 1 warning')
  })

  it('warns of them in a lab too, with the name of the node', async () => {
    const lab = {
      mode: 'inproc',
      modules: ['mini-tcp', 'plain-udp'].map(name => resolve(`docs/examples/modules/${name}.ts`)),
      nodes: { a: { replace: { udp: 'plain-udp' } }, b: null },
      links: ['a -- b'],
    }
    const output = await run(['lab', 'up', write(lab), '--dry-run'])
    expect(output.code).toBe(0)
    expect(output.stderr).toMatch(/node a: .*uses the built-in TCP/)
  })

  it('opens no device, writes no file and runs no program', async () => {
    const capture = { capture: { file: join(folder, 'old.pcapng') } }
    const file = write({
      ipc: join(folder, 'ipc'),
      processors: 2,
      links: [
        { name: 't0', driver: 'tun', netns: 'gone', addresses: ['10.1.0.1/24'], modules: [capture] },
        { name: 'e0', driver: 'ethernet', dhcp: true, leaseFile: 'lease' },
      ],
      routes: [{ to: '10.7.0.0/16', via: '192.0.2.1' }],
      services: {
        echo: true,
        iperf: true,
        view: true,
        app: './writes.mjs',
        files: { directory: '.', address: '192.0.2.7' },
        own: { mine: './throws.mjs' },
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
