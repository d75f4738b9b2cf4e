/** The first boot of a node: in virtual time on its own stack, and as a command on the sockets of this machine. */
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { certifiedKeyOf } from '../../src/distributed/trust/certificates/issue.ts'
import { COMMANDS, GROUPS } from '../../src/entry/commands.ts'
import { FEATURES } from '../../src/entry/features.ts'
import {
  checkNodeConfig,
  Node,
  type NodeConfigInput,
  type NodeStatus,
  readNodeConfig,
} from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { type Enrolment, enrol, isTransient } from '../../src/features/boot/enrol.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import { dhcpOf } from '../../src/node/links/dynamic-addresses.ts'
import { ownAddress } from '../../src/node/network/live-addresses.ts'
import { runLine } from '../support/cli/run-line.ts'
import { freePort } from '../support/free-port.ts'
import { TestAuthority } from '../support/trust.ts'
import { until } from '../support/until.ts'

const MAC = '02:00:00:00:00:02'
let directory: string

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-boot-'))
})
afterEach(() => rmSync(directory, { recursive: true }))

const configOf = (name: string, more: object) =>
  checkNodeConfig({
    version: 1,
    from: 'anyone',
    name,
    arena: { size: '8MiB' },
    control: false,
    ...more,
  } as NodeConfigInput)
const written = () => readNodeConfig(join(directory, 'node.yaml'))

describe('on a stack of its own', () => {
  const LAN = { name: 'lan', driver: 'wire', wire: 'lan', ethernet: true }
  const machines = { pc1: { mac: MAC, labels: { role: 'web', site: 'bonn' } } }
  const dhcp = { subnet: '10.0.0.0/24', pool: '10.0.0.100-10.0.0.101', dns: '10.0.0.1', lease: '10m' }
  let world: World

  beforeEach(() => {
    world = new World()
  })
  afterEach(() => world.end())

  function startHub(hosts: object = {}) {
    const ca = new TestAuthority(() => world.machine('hub').wallMs())
    const { chain: certificate, key } = certifiedKeyOf(ca.authority)
    const boot = { directory: '/boot', dhcp, machines, centre: '10.0.0.7' }
    return world.start(
      configOf('hub', {
        hosts,
        links: [{ ...LAN, addresses: ['10.0.0.1/24'] }],
        trust: { ...ca.config('hub', { names: ['10.0.0.1'] }), allow: { dns: ['anyone'] } },
        services: {
          authority: { directory: '/ca', certificate, key },
          boot,
          dns: true,
          names: true,
          store: { directory: '/data' },
        },
      }),
    )
  }

  async function startPc(): Promise<Node> {
    const link = { ...LAN, mac: MAC, dhcp: true, leaseFile: join(directory, 'lease.json') }
    const pc = await world.start(configOf('pc', { links: [link] }))
    await world.run(2_000)
    return pc
  }

  function attempt(host: Node, more: Partial<Enrolment> = {}, offered?: string): Promise<void> {
    const none = { boot: undefined, authority: undefined, root: undefined, code: undefined, name: undefined }
    const given = { directory, mac: MAC, links: [], centre: [], labels: {}, trusted: [], ...none, ...more }
    const { bootUrl = '' } = dhcpOf(host.links.get('lan')!.stream)!.lease!
    const { signal } = new AbortController()
    return world.until(enrol(FEATURES, given, { host, offered: offered ?? bootUrl, signal, note: () => {} }))
  }

  it('finds the boot service by DHCP; an attempt that ended after the join needs no second code', async () => {
    const [hub, pc] = [await startHub(), await startPc()]
    await attempt(pc)
    rmSync(join(directory, 'node.yaml'))
    await attempt(pc, { labels: { site: 'berlin' } })
    expect(written()).toMatchObject({
      name: 'pc1',
      centre: { address: ['10.0.0.7'], labels: { role: 'web', site: 'berlin' } },
      trust: { certificate: 'node.crt', authority: '10.0.0.1' },
    })
    expect(statSync(join(directory, 'node.key')).mode & 0o077).toBe(0)
    expect(hub.counters()['boot']).toMatchObject({ 'http-answers': 2, 'http-codes': 1 })
  })

  it.each([
    ['putnext-boot', 'pc1', '10.0.0.7'],
    ['putnext-centre', 'm-020000000002', '10.0.0.1'],
  ])('finds %s in DNS', async (host, name, centre) => {
    await startHub({ [host]: ['10.0.0.1'] })
    await attempt(await startPc(), {}, '')
    expect(written()).toMatchObject({ name, centre: { address: [centre] } })
  })

  it('tries again only if a server is missing, and writes nothing meanwhile', async () => {
    await startHub()
    const pc = await startPc()
    const cases: [Partial<Enrolment>, string | undefined, string, boolean][] = [
      [{}, '', 'neither DHCP nor DNS names a boot service', true],
      [{ boot: '10.0.0.1:81' }, undefined, 'the boot service at 10.0.0.1:81 does not answer', true],
      [{ mac: '02:00:00:00:00:03' }, undefined, 'is not listed', false],
      [{ root: '0'.repeat(64) }, undefined, 'does not belong to the root', false],
      [{ root: '0'.repeat(64), centre: ['10.0.0.7'] }, undefined, 'needs a code', false],
      [{ labels: { 'no label': 'x' } }, undefined, 'centre', false],
    ]
    for (const [given, offered, message, again] of cases) {
      const error = await attempt(pc, given, offered).catch(thrown => thrown)
      expect([error.message, isTransient(error)]).toEqual([expect.stringContaining(message), again])
    }
    expect(['node.yaml', 'node.crt'].filter(name => existsSync(join(directory, name)))).toEqual([])
  })

  it('starts with its last lease while the DHCP server is away, until the lease ends', async () => {
    await startHub()
    await startPc()
    await world.stop('hub')
    const restart = async (): Promise<Node> => {
      await world.stop('pc')
      return startPc()
    }
    await world.run(300_000)
    const pc = await restart()
    await world.run(280_000)
    expect(ownAddress(pc)).toMatch(/^10\.0\.0\.10[01]$/)
    await world.run(20_000)
    expect([ownAddress(pc), existsSync(join(directory, 'lease.json'))]).toEqual([null, false])
    writeFileSync(join(directory, 'lease.json'), '{"version":1}')
    await startHub()
    expect(ownAddress(await restart())).not.toBeNull()
  })
})

describe('putnext node boot on the sockets of this machine', () => {
  const putnext = (line: string, signal = new AbortController().signal) =>
    runLine({ commands: COMMANDS, groups: GROUPS }, `node boot --directory ${directory} ${line}`, {
      env: { PUTNEXT_STATE_DIR: join(directory, 'state') },
      signal,
    })

  it('joins with a given code, and follows the centre', async () => {
    const ca = new TestAuthority(Date.now)
    const { chain: certificate, key } = certifiedKeyOf(ca.authority)
    const [port, centrePort] = [await freePort(), await freePort()]
    const services = {
      store: { directory: 'data' },
      authority: { directory: 'ca', certificate, key, kernel: true, port },
      centre: { kernel: true, port: centrePort },
    }
    const trust = ca.config('hub', { names: ['127.0.0.1'] })
    await using hub = await Node.start(configOf('hub', { trust, services }), {
      directory: join(directory, 'hub'),
    })
    const { code } = await hub.authority!.makeCode({ name: 'n2', groups: [], names: [] }, 'the test')
    const stop = new AbortController()
    onTestFinished(() => stop.abort())
    const places = `--centre 127.0.0.1:${centrePort} --authority 127.0.0.1:${port}`
    const running = putnext(`${places} --root ${hub.authority!.root.fingerprint} --code ${code}`, stop.signal)
    await until(() => existsSync(join(directory, 'state/n2.sock')))
    const control = new ControlClient(join(directory, 'state/n2.sock'))
    await until(async () => (await control.json<NodeStatus>('GET', '/status')).centre?.unreachable === null)
    stop.abort()
    expect((await running).code).toBe(0)
    expect(readFileSync(join(directory, 'node.yaml'), 'utf8')).not.toContain(code)
  })

  it.each([
    ['--code 1234', '--code needs --root'],
    ['--root 1234', 'not 64 hexadecimal digits'],
    ['--label web', 'is not KEY=VALUE'],
    ['--mac ff:ff:ff:ff:ff:ff', 'not the hardware address of one host'],
    ['--boot https://127.0.0.1', 'not the address of a boot service'],
  ])('refuses %s at once', async (line, message) => {
    expect((await putnext(`--centre 127.0.0.1 ${line}`)).stderr).toContain(message)
  })
})
