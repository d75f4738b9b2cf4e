/** WireGuard links against wireguard-go and wg(8), which run in another namespace at the end of a veth pair. */

import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { chmodSync, chownSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { putU16 } from '../../src/stack/base/bytes.ts'
import { sumBytes } from '../../src/stack/base/checksum.ts'
import { makeCounters } from '../../src/stack/base/counters.ts'
import { seconds } from '../../src/stack/base/time.ts'
import { parseConf } from '../../src/stack/driver/wireguard/conf.ts'
import { CookieJar } from '../../src/stack/driver/wireguard/cookies.ts'
import { TUNNEL_COUNTERS } from '../../src/stack/driver/wireguard/counters.ts'
import type { WireguardLink } from '../../src/stack/driver/wireguard/driver.ts'
import { tunnelHost } from '../../src/stack/driver/wireguard/host.ts'
import { COOKIE_REPLY, INITIATION, INITIATION_BYTES } from '../../src/stack/driver/wireguard/messages.ts'
import { hasNativePath } from '../../src/stack/driver/wireguard/native.ts'
import { parseKey } from '../../src/stack/driver/wireguard/primitives.ts'
import { Tunnel } from '../../src/stack/driver/wireguard/tunnel.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { endChild } from '../../src/tools/bench/harness/processes.ts'
import {
  confText,
  innerPacket,
  outerEndpoint,
  peerSection,
  privateKeyOf,
  publicKeyOf,
  TunnelNetwork,
} from '../support/driver/wireguard.ts'
import { seededBytes } from '../support/seed.ts'
import { HANG_MS, until } from '../support/until.ts'
import { MAIN, readerEnvironment } from './guide/shell.ts'

const tools = ['wireguard-go', 'wg', 'nc', 'ping', 'curl', 'setpriv', 'dnsmasq', 'nft'].filter(
  name => findProgram([name]) === null,
)
const reason = [missing('shim', 'namespaces', 'tun', 'ip'), ...tools.map(name => `no ${name}`)]
  .filter(Boolean)
  .join(', ')

const PORT = 51_820
const PSK = `PresharedKey = ${privateKeyOf(7)}`
const NOBODY = 65_534
const AS_NOBODY = ['setpriv', `--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups']

/** An initiation of random bytes with a right first MAC: it costs member `n` a key agreement. */
function junkFor(n: number): Uint8Array {
  const message = seededBytes(INITIATION_BYTES)
  message.writeUInt32LE(INITIATION)
  new CookieJar(parseKey(publicKeyOf(n))!).addMacs(message, 0)
  return message
}

/** A ping from member 1 to member 2. */
function echoRequest(): Uint8Array {
  const packet = innerPacket(1, 2, 28)
  packet[9] = 1
  packet.set([8, 0, 0xf7, 0xff], 20)
  putU16(packet, 10, ~sumBytes(packet, 0, 20))
  return packet
}

describe.skipIf(reason !== '')(titleWithSkipReason('WireGuard with wireguard-go', reason), () => {
  const far = `pxwg-${process.pid}`
  const device = `wgt${process.pid}`
  const veth = `wgv${process.pid}`
  let directory: string
  let daemon: ChildProcess
  let log = ''
  let node: Node | null = null

  const sh = async (script: string, before: string[] = [], env = process.env): Promise<string> => {
    const [program = '', ...args] = [...before, 'sh', '-ec', script]
    return (await promisify(execFile)(program, args, { cwd: directory, env, timeout: HANG_MS })).stdout
  }
  const there = (script: string): Promise<string> => sh(script, ['ip', 'netns', 'exec', far])
  const pingFromThere = (): Promise<string> => there('ping -c 1 -w 50 -i 0.2 10.9.0.1')
  const link = (): WireguardLink => node!.links.get('wg0')!.stream.bottom.state as WireguardLink

  const endpointThere = async (): Promise<string> =>
    (await there(`wg show ${device} endpoints`)).split(/\s/)[1]!

  /** Gives wireguard-go's machine a firewall with one rule, or none. */
  const filter = (hook = 'input', rule = ''): Promise<string> =>
    there(`nft 'flush ruleset; table inet f { chain c { type filter hook ${hook} priority 0; ${rule}\n}; }'`)
  const ONLY_ANSWERS = 'iif eth0 meta l4proto udp ct state new drop'

  /** Gives this machine an address that its routes do not choose as a source. @returns a function that removes it */
  async function addAddress(address: string): Promise<() => Promise<unknown>> {
    await sh(`ip address add ${address} dev ${veth} ${address.includes(':') ? 'nodad preferred_lft 0' : ''}`)
    const remove = (): Promise<string> => sh(`ip address flush dev ${veth} to ${address.split('/')[0]}`)
    onTestFinished(async () => void (await remove()))
    return remove
  }

  async function configure(...more: string[]): Promise<void> {
    const text = [
      '[Interface]',
      `PrivateKey = ${privateKeyOf(2)}`,
      `ListenPort = ${PORT}`,
      peerSection(1, ...more),
    ]
    writeFileSync(join(directory, 'go.conf'), text.join('\n'))
    await there(`wg setconf ${device} go.conf`)
  }

  async function start(way: string, ...more: string[]): Promise<void> {
    writeFileSync(join(directory, 'own.conf'), confText(1, `ListenPort = ${PORT}`, peerSection(2, ...more)))
    const links = [{ name: 'wg0', driver: 'wireguard', file: 'own.conf' }]
    const config = checkNodeConfig({ version: 1, name: 'n1', links, services: { echo: true } })
    node = await Node.start(config, { directory, ...(way === 'portable' ? { shim: null } : {}) })
    expect(JSON.stringify(node.plumbing())).toContain(`"way":"${way}"`)
  }

  const pingFromHere = (address = '10.9.0.2'): Promise<void> =>
    until(
      async () =>
        (await node!.network.ping({ address, sequence: 1, bytes: 56, timeoutMs: 1_000 })).kind === 'reply',
    )

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-wg-'))
    writeFileSync(join(directory, 'data'), seededBytes(1_500_000))
    await sh(`ip netns add ${far}; ip link add ${veth} up type veth peer name eth0 netns ${far}
      ip address add 10.73.0.1/24 dev ${veth}; ip address add fd73::1/64 dev ${veth} nodad`)
    await there(
      'ip link set eth0 up; ip address add 10.73.0.2/24 dev eth0; ip address add fd73::2/64 dev eth0 nodad',
    )
    const env = { ...process.env, LOG_LEVEL: 'verbose', GOMAXPROCS: '1' }
    daemon = spawn('ip', ['netns', 'exec', far, 'wireguard-go', '--foreground', device], { env })
    for (const output of [daemon.stdout!, daemon.stderr!]) output.on('data', text => (log += text))
    await until(() => log.includes('UAPI listener started'), 'the start of wireguard-go')
    await there(`ip link set lo up; ip address add 10.9.0.2/24 dev ${device}; ip address add fd09::2/64 dev ${device} nodad
      ip address add 10.10.0.1/32 dev ${device}; ip link set ${device} up`)
  })

  afterEach(async () => {
    const report = await node?.close()
    node = null
    await there(`wg set ${device} peer ${publicKeyOf(1)} remove; nft flush ruleset`)
    expect(report?.arenaWhole).not.toBe(false)
  })

  afterAll(async () => {
    await endChild(daemon)
    await sh(`ip link delete ${veth}; ip netns delete ${far}`)
    rmSync(directory, { recursive: true, force: true })
  })

  describe.each(['portable', 'native'])('the %s way', way => {
    beforeEach(({ skip }) => skip(way === 'native' && !hasNativePath(shim), 'the native addon has no cipher'))

    it('initiates over IPv6 with a preshared key, and carries TCP in both families', async () => {
      await configure(PSK)
      await start(way, `Endpoint = [fd73::2]:${PORT}`, PSK)
      await pingFromHere('fd09::2')
      await there('for to in 10.9.0.1 fd09::1; do nc -N $to 7 <data | cmp - data; done')
      expect(await there("awk '/^Tcp: [0-9]/ { print $NF }' /proc/net/snmp"), 'wrong checksums').toBe('0\n')
      expect(link().tunnel.counters).toMatchObject({ 'responses-sent': 0, 'rx-bad-tag': 0, 'tx-errors': 0 })
      expect(link().tunnel.counters['tx-super']).toBeGreaterThan(0)
    })

    it('responds over IPv4, and follows when the peer roams', async () => {
      await start(way)
      await configure(`Endpoint = 10.73.0.1:${PORT}`)
      await pingFromThere()
      await there(`wg set ${device} listen-port 4500`)
      await pingFromThere()
      expect(link().tunnel.counters).toMatchObject({ 'initiations-sent': 0, 'endpoint-changes': 1 })
    })

    it("initiates over IPv4, and roams when its machine's routes change", async () => {
      await configure()
      await start(way, `Endpoint = 10.73.0.2:${PORT}`)
      await pingFromHere()
      await addAddress('10.73.0.9/32')
      await sh(`ip route add 10.73.0.2/32 dev ${veth} src 10.73.0.9`)
      await pingFromHere()
      expect([await endpointThere(), link().tunnel.counters.handshakes]).toEqual([`10.73.0.9:${PORT}`, 1])
    })

    it('works on a path that is too narrow for its datagrams', async () => {
      await sh(`ip link set ${veth} mtu 1300`)
      onTestFinished(async () => void (await sh(`ip link set ${veth} mtu 1500`)))
      await there('ip route add 10.73.0.1/32 dev eth0 mtu 1300')
      onTestFinished(async () => void (await there('ip route delete 10.73.0.1/32')))
      await start(way)
      await configure(`Endpoint = 10.73.0.1:${PORT}`)
      await there('head -c 200000 data >part; nc -N 10.9.0.1 7 <part | cmp - part')
      expect(link().tunnel.counters['tx-errors']).toBe(0)
    })

    it('says what to do about a port that is taken', async () => {
      await start(way)
      const second = Node.start(node!.config, { directory, ...(way === 'portable' ? { shim: null } : {}) })
      await expect(second).rejects.toMatchObject({
        code: 'ERR_ADDR_IN_USE',
        hint: expect.stringContaining('ListenPort'),
      })
    })
  })

  it.for([
    ['10.73.0.9/24', '10.73.0.9', '10.73.0.1'],
    ['fd73::9/64', '[fd73::9]', '[fd73::1]'],
    ['fe80::9/64', '[fe80::9%eth0]', '[fe80::'],
  ] as const)(
    'answers a peer behind a firewall from %s, until that address goes',
    async ([address, called, left], { skip }) => {
      skip(!hasNativePath(shim), 'the native addon has no cipher')
      const remove = await addAddress(address)
      await filter('input', ONLY_ANSWERS)
      await start('native')
      await configure(`Endpoint = ${called}:${PORT}`)
      await there('head -c 200000 data >part; nc -N 10.9.0.1 7 <part | cmp - part')
      const before = await endpointThere()
      await filter()
      await remove()
      await pingFromHere()
      const after = await endpointThere()
      expect([before.startsWith(called.split('%')[0]!), after.startsWith(left), after === before]).toEqual([
        true,
        true,
        false,
      ])
      expect(link().tunnel.counters).toMatchObject({ handshakes: 1, 'initiations-sent': 0 })
    },
  )

  /** Starts a link with a real socket, whose clock and name server the test drives. */
  function startDriven(...addresses: string[]) {
    const net = new TunnelNetwork()
    const arenaId = shim!.bindArena(new Uint8Array(64))
    const { listen } = tunnelHost(shim, arenaId, () => {})
    const host = net.host.bind(net)
    net.host = address => ({ ...host(address), listen, run: () => net.time.settle() })
    net.names.set('vpn.example', addresses)
    const member = net.add(1, peerSection(2, `Endpoint = vpn.example:${PORT}`))
    onTestFinished(() => {
      net.time.finish()
      shim!.releaseArena(arenaId)
    })
    const { counters } = member
    const answered = (): Promise<void> => until(() => member.take().length > 0, 'an answer')
    return {
      net,
      counters,
      answered,
      ping: (): void => member.send(echoRequest()),
      /** Lets time pass until the next initiation. @returns the seconds that took */
      async nextInitiation(): Promise<number> {
        // wireguard-go drops an initiation within 20 ms of the last one.
        await sleep(50)
        const [from, count] = [net.seconds, counters['initiations-sent']]
        while (counters['initiations-sent'] === count && net.seconds < from + 30) net.advance(0.5)
        return net.seconds - from
      },
    }
  }

  const dropped = (): Promise<void> =>
    until(async () => (await there('nft list ruleset')).includes('packets 1 '), 'the loss')

  it.each([
    ['initiation', 'input'],
    ['response', 'output'],
  ])(
    'with two addresses, gets over a lost %s: at the start, and when it renews the session',
    async (_, hook) => {
      const lose = (): Promise<string> => filter(hook, 'meta l4proto udp @th,64,8 { 1, 2 } counter drop')
      await configure()
      await lose()
      const { net, counters, ping, answered, nextInitiation } = startDriven('fd73::2', '10.73.0.2')
      ping()
      await nextInitiation()
      await dropped()
      await filter()
      expect(await nextInitiation()).toBeGreaterThanOrEqual(5)
      await answered()
      await lose()
      await sleep(50)
      net.advance(121)
      ping()
      await answered()
      await dropped()
      await filter()
      expect(await nextInitiation()).toBeGreaterThanOrEqual(5)
      await until(() => counters.handshakes === 2, 'the new session')
      // By now the first session has expired.
      net.advance(70)
      ping()
      await answered()
      expect(counters).toMatchObject({ 'initiations-sent': 4, handshakes: 2, 'handshake-unexpected': 0 })
    },
  )

  it('follows a server whose name has got another address', async () => {
    await there('ip address add 10.73.0.7/24 dev eth0')
    await configure()
    const { net, counters, ping, answered, nextInitiation } = startDriven('10.73.0.7')
    ping()
    await nextInitiation()
    await answered()
    // The keepalive leaves wireguard-go no reason to call from its new address.
    net.advance(11)
    await there('ip address delete 10.73.0.7/24 dev eth0')
    net.names.set('vpn.example', ['fd73::2'])
    ping()
    expect((await nextInitiation()) + (await nextInitiation())).toBeLessThanOrEqual(21)
    await until(() => counters.handshakes === 2, 'the new session')
    ping()
    await answered()
    expect([counters['initiations-sent'], await endpointThere()]).toEqual([
      3,
      expect.stringContaining('[fd73::1]'),
    ])
  })

  it('under load gives wireguard-go a cookie, and accepts its next initiation', async () => {
    await start('portable')
    const socket = createSocket('udp4')
    const junk = junkFor(1)
    const flood = setInterval(() => {
      for (let i = 0; i < 60; i++) socket.send(junk, PORT, '127.0.0.1')
    }, 300)
    onTestFinished(() => {
      clearInterval(flood)
      socket.close()
    })
    await until(() => link().tunnel.counters['cookies-sent'] > 0, 'load')
    log = ''
    await configure(`Endpoint = 10.73.0.1:${PORT}`)
    await pingFromThere()
    expect(log).not.toContain('Could not decrypt invalid cookie')
    // On a busy machine the flood may pause, and then no cookie is needed.
    if (log.split('Sending handshake initiation').length > 2)
      expect(log).toContain('Receiving cookie response')
  })

  it('takes a cookie from wireguard-go under load, which then accepts the next initiation', async () => {
    await configure()
    const socket = createSocket('udp4')
    onTestFinished(() => void socket.close())
    const send = (message: Uint8Array): Promise<unknown> =>
      new Promise(done => socket.send(message, PORT, '10.73.0.2', done))
    // The core alone, so that the test can skip the five seconds between two initiations.
    let initiation: Uint8Array = new Uint8Array(0)
    const ignore = (): void => {}
    const tunnel = new Tunnel(
      parseConf(confText(1, peerSection(2, `Endpoint = 10.73.0.2:${PORT}`)), 'f'),
      {
        ...{ sendKeepalive: ignore, resume: ignore, onUnanswered: ignore, connected: ignore },
        ...{ lookUp: ignore, unconfirmed: ignore },
        random: bytes => seededBytes(bytes),
        wallMs: Date.now,
        send: message => (initiation = message),
      },
      makeCounters(TUNNEL_COUNTERS.names),
    )
    const { counters } = tunnel
    const peer = [...tunnel.peers.values()][0]!
    let isLoaded = false
    let isProven = false
    socket.on('message', message => {
      isLoaded ||= message[0] === COOKIE_REPLY
      isProven ||= message[0] !== COOKIE_REPLY && isLoaded && counters['cookies-received'] > 0
      tunnel.receiveHandshake(message, outerEndpoint('10.73.0.2'))
    })
    const junk = junkFor(2)
    for (let round = 0; round < 12 && !isProven; round++) {
      tunnel.now += seconds(6)
      peer.current = null
      tunnel.expire()
      tunnel.sessionTo(peer)
      const answers = counters['cookies-received'] + counters.handshakes
      isLoaded = false
      // It is under load when 128 handshakes wait. While it is stopped, they gather in its socket.
      daemon.kill('SIGSTOP')
      for (let i = 0; i < 200; i++) await send(junk)
      await send(initiation)
      daemon.kill('SIGCONT')
      await until(
        () => counters['cookies-received'] + counters.handshakes > answers,
        'an answer',
        4_000,
      ).catch(ignore)
    }
    expect([isProven, counters['handshake-invalid']]).toEqual([true, 0])
  })

  const isReadable =
    reason === '' &&
    spawnSync(AS_NOBODY[0]!, [
      ...AS_NOBODY.slice(1),
      process.execPath,
      '-e',
      `fs.readFileSync(${JSON.stringify(MAIN)})`,
    ]).status === 0
  const lacks = !existsSync(MAIN)
    ? 'dist is not built'
    : isReadable
      ? ''
      : 'other users cannot read this clone'

  it.skipIf(lacks !== '')(
    titleWithSkipReason(
      'without root: node run FILE.conf, then run and socks with its DNS, and wg show',
      lacks,
    ),
    async () => {
      await configure(PSK)
      const server = spawn('ip', [
        'netns',
        'exec',
        far,
        process.execPath,
        '-e',
        "http.createServer((q, r) => r.end(q.socket.remoteAddress + '\\n')).listen(80, '10.10.0.1', () => console.log())",
      ])
      onTestFinished(() => endChild(server))
      await new Promise(done => server.stdout.once('data', done))
      const dnsmasq = spawn('ip', [
        ...['netns', 'exec', far, 'dnsmasq', '-d', '-C', '/dev/null', '--no-resolv', '--no-hosts'],
        ...['--bind-interfaces', '--listen-address=10.9.0.2', '--local=/#/'],
        '--host-record=wiki.corp.example,10.10.0.1',
      ])
      onTestFinished(() => endChild(dnsmasq))
      await new Promise(done => dnsmasq.stderr.once('data', done))
      const peer = peerSection(2, `Endpoint = 10.73.0.2:${PORT}`, 'AllowedIPs = 0.0.0.0/0, ::/0', PSK)
      const file = join(directory, 'Office VPN.conf')
      const text = confText(1, 'DNS = 10.9.0.2, corp.example', `PostUp = touch ${directory}/hook`, peer)
      writeFileSync(file, `\uFEFF${text.replaceAll('\n', '\r\n')}`, { encoding: 'utf16le', mode: 0o600 })
      const env = readerEnvironment(directory)
      for (const path of [directory, file]) chownSync(path, NOBODY, NOBODY)
      chmodSync(join(directory, 'bin'), 0o755)
      const running = spawn(AS_NOBODY[0]!, [...AS_NOBODY.slice(1), 'putnext', 'node', 'run', file], {
        env,
        cwd: directory,
      })
      onTestFinished(() => endChild(running))
      let events = ''
      running.stderr.on('data', text => (events += text))
      await until(
        () => events.includes('ready: office-vpn') || running.exitCode !== null,
        'the start of the node',
      )
      expect(events).toContain('Office VPN.conf:5: PostUp is not run')
      const user = (script: string): Promise<string> => sh(script, AS_NOBODY, env)
      // Only the name server behind the tunnel knows this name, and only with the file's search domain.
      const get = "http.get('http://wiki/', answer => answer.pipe(process.stdout))"
      expect(await user(`putnext run office-vpn -- "${process.execPath}" -e "${get}"`)).toBe('10.9.0.1\n')
      expect(await user('putnext socks office-vpn -- curl -sS http://wiki/')).toBe('10.9.0.1\n')
      const shape = (shown: string): string[] => shown.split('\n').map(line => line.replace(/:.*/, ''))
      const shown = await user('putnext wg show')
      expect(shape(shown)).toEqual(shape(await there(`wg show ${device}`)))
      const status = await user(
        'putnext node status office-vpn --events --json; putnext plumb office-vpn --json',
      )
      expect(status).toMatch(/"servers":\s*\[\s*"10.9.0.2"\s*\],\s*"search":\s*\[\s*"corp.example"/)
      for (const n of [1, 7]) expect(shown + status + events).not.toContain(privateKeyOf(n).slice(0, 20))
      await endChild(running)
      expect([running.exitCode, existsSync(join(directory, 'hook'))]).toEqual([0, false])
    },
  )
})
