/** Commands and calls that use `tun0` or `NODE.kernel` in a lab are refused with the edit. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startLab } from '../../src/entry/lab.ts'
import { whyNoLab } from '../../src/lab/owner/start-lab.ts'
import type { StartedLab } from '../../src/lab/owner/started-lab.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { lookupIn } from '../../src/stack/socket/lookup.ts'
import { MAIN, NOT_BUILT } from '../released/today.ts'

const reason = missing('shim', 'namespaces', 'tun') || NOT_BUILT
const guard = (link: string): string =>
  `table inet t { chain c { type filter hook input priority 0; iifname "${link}" tcp dport 7 reject with tcp reset; }; }`

it("a stack's resolver names the edit for NODE.kernel", async () => {
  const find = (name: string) => promisify(lookupIn({ b: ['10.77.2.2'] }))(name, {})
  await expect(find('b.kernel')).rejects.toMatchObject({
    code: 'ENOTFOUND',
    message: expect.stringContaining('write b in place of b.kernel'),
  })
  await expect(find('c.kernel')).rejects.toThrow(/^getaddrinfo ENOTFOUND c.kernel$/)
})

describe.skipIf(reason !== '')(titleWithSkipReason('in namespaces', reason), () => {
  let lab: StartedLab
  beforeAll(async () => {
    lab = await startLab({
      nodes: {
        a: { services: ['echo', 'discard'], filter: guard('tun0') },
        r: { services: ['echo', 'discard'], filter: guard('tun0') },
        h: { kind: 'linux' },
        z: { services: ['echo', 'discard'], filter: guard('lo') },
      },
      links: ['a -- r', 'r -- h'],
    })
  })
  afterAll(() => lab?.close())

  it('whyNoLab agrees that the lab starts', async () => {
    expect(await whyNoLab()).toBeNull()
  })

  it.each([
    ['plumb @a show tun0', 'write eth0 in its place'],
    ['plumb @a push tun0 impair', 'write eth0 in its place'],
    ['plumb @r pop tun0', 'write one of eth0, eth1 in its place'],
    ['plumb @z push tun0 impair', 'write self in its place'],
    ['capture @a --at tun0 --count 1', 'write eth0 in its place'],
    ['route @a add 10.9.0.0/16 --link tun0', 'write eth0 in its place'],
    ['filter @a add iifname tun0 drop', 'write eth0 in its place'],
    ['filter @z add iifname tun0 drop', 'write lo in its place'],
    ['filter @a list --link tun0', 'write eth0 in its place'],
    ['ping @a r.kernel --count 1', 'write r in place of r.kernel'],
    ['ping @h r.kernel --count 1', 'write r in place of r.kernel'],
    ['nc @a r.kernel 7', 'write r in place of r.kernel'],
    ['curl @a http://r.kernel/', 'write r in place of r.kernel'],
  ])('%s is refused', async (line, edit) => {
    const words = line.replace('@', `${lab.name}/`).split(' ')
    await expect(promisify(execFile)(process.execPath, [MAIN, ...words])).rejects.toThrow(edit)
  })

  it('calls are refused', async () => {
    const withHint = (edit: string) => expect.objectContaining({ hint: expect.stringContaining(edit) })
    await expect(lab.push('a', 'impair', { link: 'tun0' })).rejects.toEqual(
      withHint('write eth0 in its place'),
    )
    expect(() => lab.address('a.kernel')).toThrow(withHint('write a in place of a.kernel'))
    expect(() => lab.kernelAddress('a')).toThrow(withHint("write address('a')"))
  })

  it.each([
    ['h', 'a'],
    ['h', 'r'],
    ['a', 'r'],
    ['z', 'z'],
  ])("the file's rule keeps a program on %s from a port of %s", async (from, to) => {
    const call = (port: number) => `require('net').connect(${port}, '${to}', () => process.exit(0))`
    const codeAt = async (port: number) =>
      (await lab.exec(from, [process.execPath, '-e', call(port)], { reject: false })).exitCode
    expect([await codeAt(9), await codeAt(7)]).toEqual([0, 1])
  })
})
