/** A lab with an uplink, on a host that is a namespace of its own, and a network behind it that knows no route back. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { HANG_S } from '../support/until.ts'

const COMMAND = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const [HOST, NET] = ['pxu-host', 'pxu-net']
/** Not by ip(8), whose namespace for mounts would hide the lab's names. */
const INTO_HOST = `--net=/run/netns/${HOST}`
const FILE = `version: 1
name: pxu
uplink: b
nodes: { a: , b: , c: { kind: linux } }
links: [a -- b, b -- c]
`
const SERVER = `require('node:http').createServer((_, response) => response.end('x'.repeat(300_000)))
  .listen(8000, () => console.log('up'))`
/** Through a stack, and through the kernel of a host. */
const ON_ETHERNET = ['b', 'c'].map(
  uplink => `version: 1
name: pxu
ethernet: true
uplink: ${uplink}
nodes: { s: { kind: switch }, a: , b: , c: { kind: linux } }
links: [a -- s, b -- s, b -- c]
`,
)
/** The hop limit of a reply shows how often it has passed this module. */
const MARK = `import { definePacketModule } from 'putnext/packet'
export default definePacketModule({ name: 'mark', up: packet => void packet.setHopLimit(packet.hopLimit - 10) })`
const forward = (rules: string, family = 'inet'): string =>
  `nft 'table ${family} own { chain across { type filter hook forward priority 0; ${rules}; }; }'`
const OUT = 'packets from the lab (TCP to port 443, UDP to port 53)'
/** A shell command that sets a firewall up, and what that firewall blocks. */
const FIREWALLS: readonly [string, string | null][] = [
  [forward('policy drop'), OUT],
  [`ip route add default via 198.51.100.1; ${forward('oifname wan reject')}`, OUT],
  [forward('ip protocol udp drop'), 'packets from the lab (UDP to port 53)'],
  [forward('policy drop; iifname "pn*" accept'), 'replies to the lab'],
  [forward('policy drop; oifname wan accept; iifname wan ct state established accept'), null],
  [forward('policy drop; ip saddr 10.75.0.0/16 accept; ct state established accept'), null],
  [forward('policy drop', 'ip6'), null],
  ['iptables-legacy -P FORWARD DROP', OUT],
]
const reason = [
  missing('shim', 'namespaces', 'tun', 'ip'),
  findProgram(['nft']) === null ? 'no nft' : '',
  findProgram(['ping']) === null ? 'no ping' : '',
  findProgram(['nsenter']) === null ? 'no nsenter' : '',
]
  .filter(Boolean)
  .join(', ')

const ip = (line: string): string => execFileSync('ip', line.split(' '), { encoding: 'utf8' })

describe.skipIf(reason !== '')(titleWithSkipReason('a lab with an uplink', reason), () => {
  let directory: string
  const putnext = (...words: string[]): string =>
    execFileSync('nsenter', [INTO_HOST, process.execPath, COMMAND, ...words], {
      encoding: 'utf8',
      env: { ...process.env, PUTNEXT_STATE_DIR: directory },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
  const onHost = (...words: string[]): string =>
    execFileSync('nsenter', [INTO_HOST, ...words], { encoding: 'utf8' })

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'pxu-'))
    for (const name of [HOST, NET]) {
      ip(`netns add ${name}`)
      ip(`-n ${name} link set lo up`)
    }
    ip(`-n ${HOST} link add wan type veth peer name eth0 netns ${NET}`)
    for (const [name, device, address] of [
      [HOST, 'wan', '198.51.100.2/24'],
      [NET, 'eth0', '198.51.100.1/24'],
    ]) {
      ip(`-n ${name} addr add ${address} dev ${device}`)
      ip(`-n ${name} link set ${device} up`)
    }
    onHost('sysctl', '-qw', 'net.ipv4.ip_forward=0')
  })

  afterEach(() => {
    putnext('lab', 'prune', '--all')
    for (const name of [HOST, NET]) ip(`netns delete ${name}`)
    rmSync(directory, { recursive: true, force: true })
  })

  it.each([
    ['through a stack', FILE],
    ['through a kernel host', FILE.replace('uplink: b', 'uplink: c')],
    ['through a stack in a shared process', `${FILE}shareProcesses: 1`],
    // With br_netfilter, a kernel that both bridges and translates would leave these connections as they are.
    ['across a segment', FILE.replace('a -- b, b -- c', '{ segment: lan, members: [a, b, c] }')],
    ['on Ethernet, through a stack', ON_ETHERNET[0]!],
    ['on Ethernet, through a kernel host', ON_ETHERNET[1]!],
  ])(
    '%s: all nodes reach what the host reaches, which is as before when the lab is gone',
    async (_, text) => {
      const file = join(directory, 'pxu.yaml')
      writeFileSync(file, text)
      putnext('lab', 'up', file)
      for (const node of ['a', 'b'])
        expect(putnext('ping', node, '198.51.100.1', '-c', '2', '-W', `${HANG_S}s`)).toContain('2 received')
      for (const node of ['a', 'b', 'c'])
        expect(ip(`netns exec pxu-${node} ping -c 1 -W 60 198.51.100.1`)).toContain('1 received')
      const server = spawn('nsenter', [`--net=/run/netns/${NET}`, process.execPath, '-e', SERVER])
      try {
        await once(server.stdout, 'data')
        expect(putnext('curl', 'a', 'http://198.51.100.1:8000/')).toBe('x'.repeat(300_000))
      } finally {
        server.kill('SIGKILL')
      }
      putnext('lab', 'down', 'pxu')
      expect(onHost('nft', 'list', 'ruleset')).toBe('')
      expect(onHost('sysctl', '-n', 'net.ipv4.ip_forward')).toBe('0\n')
      expect(ip(`-n ${HOST} -br link`)).not.toContain('pn')
    },
  )

  describe('of a stack', () => {
    const OUTER = 'pxu-fabric.uplink'
    const up = (text: string): string => {
      const file = join(directory, 'pxu.yaml')
      writeFileSync(file, `version: 1\nname: pxu\nuplink: b\n${text}\n`)
      return putnext('lab', 'up', '--reconfigure', file)
    }
    const ping = (node: string, address = '198.51.100.1', seconds = HANG_S): string =>
      spawnSync('ip', `netns exec pxu-${node} ping -c 1 -W ${seconds} ${address}`.split(' '), {
        encoding: 'utf8',
      }).stdout

    it("is a link with the node's modules, and its programs have no other way out", () => {
      writeFileSync(join(directory, 'mark.mjs'), MARK)
      up('nodes: { b: { modules: [./mark.mjs] } }')
      // The host and the kernel behind the link have each forwarded the reply.
      expect(ping('b')).toContain('ttl=52 ')
      expect(ip('-n pxu-b -br link').match(/^\S+/gm)).toEqual(['lo', 'self'])
      expect(putnext('lab', 'status', '--json')).toContain('"condition":"whole"')
      putnext('lab', 'down', 'pxu')
      expect(ip(`-n ${HOST} -br link`)).not.toContain('pn')
      expect(ip('netns list')).not.toContain(OUTER)
    })

    it('gets a module that a test pushes onto its node', () => {
      writeFileSync(join(directory, 'mark.mjs'), MARK)
      const script = `import { startLab } from '${new URL('../../dist/lab/index.js', import.meta.url)}'
        const lab = await startLab({ uplink: 'b', nodes: { b: {} } })
        await lab.push('b', '${directory}/mark.mjs')
        console.log((await lab.exec('b', ['ping', '-c', '1', '-W', '${HANG_S}', '198.51.100.1'])).stdout)
        await lab.close()`
      const node = [process.execPath, '--input-type=module', '-e', script]
      expect(onHost('env', `PUTNEXT_STATE_DIR=${directory}`, ...node)).toContain('ttl=52 ')
    })

    it('passes nothing while its node is paused or dead, and needs no ARP', () => {
      up('nodes: { b: , c: { kind: linux } }\nlinks: [b -- c]')
      const count = 'type filter hook input priority 0; iifname uplink2 counter drop;'
      execFileSync('ip', ['netns', 'exec', OUTER, 'nft', `table arp seen { chain in { ${count} }; }`])
      for (const [fault, end] of [
        ['pause', 'continue'],
        ['kill', 'start'],
        ['power-off', 'start'],
      ] as const) {
        putnext('lab', 'fault', fault, 'b')
        expect(ping('c', '198.51.100.1', 1), fault).toContain(' 0 received')
        putnext('lab', 'fault', end, 'b')
        expect(ping('c'), end).toContain('1 received')
      }
      expect(ip(`netns exec ${OUTER} nft list table arp seen`)).toContain('counter packets 0 ')
    })

    it('gives the fabric no address with which it could answer on a segment', () => {
      up('nodes: { b: , c: { kind: linux } }\nlinks: [{ segment: lan, members: [b, c] }]')
      expect(ip('-n pxu-fabric -br -4 address').match(/^\S+/gm)).toEqual(['lo'])
      expect(ip('-n pxu-fabric route')).toBe('')
      expect(ip('netns exec pxu-fabric nft list ruleset')).toBe('')
    })

    it('follows changes of its processors, of the nodes and of the routes', () => {
      up('nodes: { b: }')
      const host = 'kind: linux, addresses: [192.0.2.7/32], exec: [ip address add 203.0.113.9 dev lo]'
      const route = 'routes: [{ to: 203.0.113.0/24, via: c }]'
      up(`nodes: { b: { processors: 2, ${route} }, c: { ${host} } }\nlinks: [b -- c]`)
      for (const source of ['192.0.2.7', '203.0.113.9'])
        expect(ping('c', `-I ${source} 198.51.100.1`)).toContain('1 received')
      expect(ping('b')).toContain('1 received')
      up('nodes: { b: }')
      expect(ping('b')).toContain('1 received')
      expect(ip(`-n ${OUTER} route`)).not.toMatch(/192\.0\.2\.|203\.0\.113\./)
    })
  })

  describe('on a host with a second network', () => {
    const LAN = 'pxu-lan'
    const settings = (): string =>
      onHost('sh', '-c', 'grep -r . /proc/sys/net/ipv4/conf /proc/sys/net/ipv6/conf/*/forwarding')
    /** Counts echo requests where they arrive, so that a reply that is dropped hides nothing. */
    const arrives = (from: string, at: string, address: string): boolean => {
      const rule = 'type filter hook prerouting priority 0; icmp type echo-request counter;'
      const nft = (text: string): string =>
        execFileSync('nsenter', [`--net=/run/netns/${at}`, 'nft', text], { encoding: 'utf8' })
      nft(`table ip seen { chain in { ${rule} }; }`)
      spawnSync('nsenter', [`--net=/run/netns/${from}`, 'ping', '-c', '1', '-W', '1', address])
      const listing = nft('list table ip seen')
      nft('delete table ip seen')
      return !listing.includes('packets 0 ')
    }
    const up = (name: string): void => {
      const file = join(directory, `${name}.yaml`)
      writeFileSync(file, `version: 1\nname: ${name}\nuplink: c\nnodes: { c: { kind: linux } }\n`)
      putnext('lab', 'up', file)
    }

    beforeEach(() => {
      ip(`netns add ${LAN}`)
      ip(`-n ${HOST} link add lan type veth peer name eth0 netns ${LAN}`)
      ip(`-n ${HOST} addr add 192.0.2.1/24 dev lan`)
      ip(`-n ${HOST} link set lan up`)
      ip(`-n ${LAN} addr add 192.0.2.2/24 dev eth0`)
      ip(`-n ${LAN} link set eth0 up`)
      ip(`-n ${LAN} route add default via 192.0.2.1`)
      ip(`-n ${NET} route add default via 198.51.100.2`)
      return () => void ip(`netns delete ${LAN}`)
    })

    it.each([
      ['pxu', 'pxv'],
      ['pxv', 'pxu'],
    ])('forwards only for labs, and has its settings back after %s and %s', (first, last) => {
      onHost('sysctl', '-qw', 'net.ipv4.conf.all.accept_redirects=0', 'net.ipv4.conf.wan.forwarding=1')
      const before = settings()
      up('pxu')
      up('pxv')
      expect(arrives(LAN, NET, '198.51.100.1')).toBe(false)
      putnext('lab', 'down', first)
      expect(arrives(LAN, NET, '198.51.100.1')).toBe(false)
      expect(arrives(NET, LAN, '192.0.2.2')).toBe(true)
      expect(ip(`netns exec ${last}-c ping -c 1 -W 60 192.0.2.2`)).toContain('1 received')
      putnext('lab', 'prune', '--all')
      expect(settings()).toBe(before)
      expect(onHost('nft', 'list', 'ruleset')).toBe('')
    })

    it('forwards only for labs if one ends just when the next has made its interface', () => {
      const before = settings()
      up('pxu')
      const { PATH } = process.env
      const script = `#!/bin/sh
export PATH='${PATH}'
if [ "$(ls /proc/sys/net/ipv4/conf | grep -c ^pn)" = 2 ]; then
  '${process.execPath}' '${COMMAND}' lab down pxu </dev/null >&2
fi
exec nft "$@"
`
      const bin = mkdtempSync(join(directory, '.bin-'))
      writeFileSync(join(bin, 'nft'), script, { mode: 0o755 })
      onTestFinished(() => void vi.unstubAllEnvs())
      vi.stubEnv('PATH', `${bin}:${PATH}`)
      up('pxv')
      vi.unstubAllEnvs()
      expect(onHost('nft', 'list', 'tables')).toBe('table ip putnext-pxv\n')
      expect(arrives(LAN, NET, '198.51.100.1')).toBe(false)
      putnext('lab', 'down', 'pxv')
      expect(settings()).toBe(before)
    })

    it('stays a router if it was one, but not into the lab', () => {
      onHost('sysctl', '-qw', 'net.ipv4.ip_forward=1')
      const before = settings()
      up('pxu')
      const address = /10\.75\.[\d.]+/.exec(ip('-n pxu-c -br -4 addr'))![0]
      expect(arrives(LAN, NET, '198.51.100.1')).toBe(true)
      expect(arrives(HOST, 'pxu-c', address)).toBe(true)
      expect(arrives(LAN, 'pxu-c', address)).toBe(false)
      expect(ip(`-n ${HOST} -6 addr`)).not.toContain('pn')
      putnext('lab', 'down', 'pxu')
      expect(settings()).toBe(before)
    })
  })

  it.for(FIREWALLS)(
    'warns only if the firewall blocks it, and no probe leaves: %s',
    ([rules, blocked], { skip }) => {
      skip(rules.startsWith('iptables') && findProgram(['iptables-legacy']) === null, 'no iptables-legacy')
      onHost('sh', '-ec', rules)
      const count = 'type filter hook prerouting priority 0; counter;'
      execFileSync('nsenter', [`--net=/run/netns/${NET}`, 'nft', `table ip seen { chain in { ${count} }; }`])
      const before = onHost('nft', 'list', 'ruleset')
      const file = join(directory, 'pxu.yaml')
      // The lab has the address that the probe would take first.
      const host = '{ kind: linux, addresses: [203.0.113.1/24] }'
      writeFileSync(file, `version: 1\nname: pxu\nuplink: c\nnodes: { c: ${host} }\n`)
      const { status, stderr } = spawnSync(
        'nsenter',
        [INTO_HOST, process.execPath, COMMAND, 'lab', 'up', file],
        {
          encoding: 'utf8',
          env: { ...process.env, PUTNEXT_STATE_DIR: directory },
        },
      )
      const warned = /warning: .*does not forward (.*), so .*node: c, via: gateway/.exec(stderr)?.[1] ?? null
      expect([status, warned], stderr).toEqual([0, blocked])
      expect(ip(`netns exec ${NET} nft list ruleset`)).toContain('counter packets 0 ')
      expect(onHost('nft', 'list', 'ruleset')).toContain(before)
      expect(onHost('nft', 'list', 'ruleset') + ip(`-n ${HOST} link`)).not.toContain('probe')
    },
  )
})
