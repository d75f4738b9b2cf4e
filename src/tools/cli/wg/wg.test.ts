import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import {
  confText,
  peerSection,
  privateKeyOf,
  publicKeyOf,
} from '../../../../test/support/driver/wireguard.ts'
import { HANG_MS } from '../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { checkNodeConfig, Node } from '../../../entry/node.ts'
import { World } from '../../../entry/sim.ts'
import { ControlPort } from '../../../node/control/control.ts'
import { isWireguard } from '../../../node/links/link.ts'
import { nodeOfConf, readLinkConf } from '../../../node/links/wireguard-link.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'

const program = { version: '0', commands: COMMANDS, groups: GROUPS }
const directory = mkdtempSync(join(tmpdir(), 'putnext-wg-'))
const env = { PUTNEXT_STATE_DIR: directory }
const noWg = findProgram(['wg']) === null ? 'no wg' : ''
afterAll(() => rmSync(directory, { recursive: true, force: true }))

function write(name: string, text: string, mode = 0o600): string {
  writeFileSync(join(directory, name), text, { mode })
  return join(directory, name)
}

describe('putnext wg', () => {
  it.skipIf(noWg !== '')(
    titleWithSkipReason('makes keys that wg reads, and reads those of wg', noWg),
    async () => {
      const ours = (await runLine(program, 'wg genkey')).stdout
      for (const key of [ours, execFileSync('wg', ['genkey'], { encoding: 'utf8' })]) {
        const { stdout } = await runLine(program, 'wg pubkey', { stdin: key.replace('\n', '\r\n') })
        expect(stdout).toBe(execFileSync('wg', ['pubkey'], { input: key, encoding: 'utf8' }))
      }
      const bytes = Buffer.from(ours, 'base64')
      expect([bytes[0]! & 7, bytes[31]! >> 6]).toEqual([0, 1])
      expect((await runLine(program, 'wg genpsk')).stdout).toMatch(/^[\w+/]{43}=\n$/)
    },
  )

  it('refuses a damaged key without repeating it', async () => {
    const { code, stderr } = await runLine(program, 'wg pubkey', { stdin: privateKeyOf(1).slice(1) })
    expect([code, stderr.includes('44 characters'), stderr.includes('QEB')]).toEqual([2, true, false])
  })

  it('shows a link whose endpoint is a name, and whose routes and addresses come from both files', async () => {
    write('b.conf', confText(2, peerSection(1)))
    const b = await Node.start(checkNodeConfig(nodeOfConf('b.conf')), { directory })
    const { port } = (b.links.get('b')!.stream.bottom.state as { carrier: { port: number } }).carrier
    expect(b.status().listening).toEqual([{ service: 'wireguard', protocol: 'udp', port, kernel: '::' }])
    write(
      'a.conf',
      confText(1, 'Table = off', peerSection(2, `Endpoint = localhost:${port}`, 'AllowedIPs = 10.20.0.0/16')),
    )
    const links = [
      { name: 'wg0', driver: 'wireguard', file: 'a.conf', addresses: ['10.8.0.1/24'], mtu: 1_300 },
    ]
    const a = await Node.start(checkNodeConfig({ version: 1, name: 'a', links }), { directory })
    const control = await ControlPort.open(a, { path: join(directory, 'a.sock'), onShutdown: () => {} })
    try {
      const ping = (address: string) =>
        a.network.ping({ address, sequence: 1, bytes: 56, timeoutMs: HANG_MS })
      expect(await ping('10.9.0.2')).toMatchObject({ kind: 'reply' })
      expect(JSON.stringify(a.status().network)).not.toContain('10.20.0.0')
      expect(a.status().links[0]!.addresses.toSorted()).toEqual(['10.8.0.1/24', '10.9.0.1/24', 'fd09::1/64'])
      expect((await runLine(program, 'wg show a allowed-ips', { env })).stdout).toBe(
        `${publicKeyOf(2)}\t10.9.0.2/32 fd09::2/128 10.20.0.0/16\n`,
      )
      const dump = (await runLine(program, 'wg show all dump', { env })).stdout.trimEnd().split('\n')
      expect(dump.map(line => line.split('\t').length)).toEqual([5, 9])
      expect((await runLine(program, 'wg show', { env })).stdout).toMatch(
        /^interface: wg0\n {2}node: a\n.*transfer: \d+ B received/s,
      )
      expect((await runLine(program, 'wg show a private-key', { env })).code).toBe(2)
    } finally {
      await control.close()
      expect((await Promise.all([a.close(), b.close()])).map(({ arenaWhole }) => arenaWhole)).toEqual([
        true,
        true,
      ])
    }
  })
})

describe('putnext node run FILE.conf', () => {
  it('joins the first and the last address of a subnet, with keys in files of their own', async () => {
    const start = (n: number, last: number, peer: string): Promise<Node> => {
      write(`edge${n}.key`, `${privateKeyOf(n)}\n`)
      write(
        `edge${n}.conf`,
        `[Interface]\nPostUp = wg set %i private-key %i.key\nAddress = 10.9.0.${last}/24\n${peer}`,
      )
      return Node.start(checkNodeConfig(nodeOfConf(`edge${n}.conf`)), { directory })
    }
    await using first = await start(1, 0, peerSection(2, 'AllowedIPs = 10.9.0.255'))
    const { port } = (first.links.get('edge1')!.stream.bottom.state as { carrier: { port: number } }).carrier
    await using last = await start(
      2,
      255,
      peerSection(1, 'AllowedIPs = 10.9.0.0', `Endpoint = 127.0.0.1:${port}`),
    )
    const ping = { address: '10.9.0.0', sequence: 1, bytes: 56, timeoutMs: HANG_MS }
    expect(await last.network.ping(ping)).toMatchObject({ kind: 'reply' })
  })

  const routes = Array.from({ length: 4_100 }, (_, i) => `11.${i >> 8}.${i & 255}.0/24`)

  it.each([
    [confText(1, 'Mtu = x'), 'wg0.conf:4: MTU must be'],
    [confText(1, 'MTU = 1000'), 'an IPv6 Address needs an MTU of 1280'],
    [confText(1, peerSection(2, `AllowedIPs = ${routes}`)), 'AllowedIPs needs 4100 routes'],
    [`PrivateKey = ${privateKeyOf(1)}\n`, 'wg0.conf:1: a setting must stand below'],
  ])('refuses bad file %# before it opens anything', async (text, expected) => {
    const { code, stderr } = await runLine(program, ['node', 'run', write('wg0.conf', text), '--dry-run'], {
      env,
    })
    expect(stderr).toContain(expected)
    expect([code === 0, stderr.includes('AQEB')]).toEqual([false, false])
  })

  it('names the node and its link after the file', () => {
    const names = ['x/My_Office VPN (Berlin).CONF', 'lo.conf', '日本.conf'].map(file =>
      checkNodeConfig(nodeOfConf(file)),
    )
    expect(names.map(({ name, links }) => `${name} ${links[0]!.name}`)).toEqual([
      'my-office-vpn-berlin my-office-vpn-b',
      'wg0 wg0',
      'wg0 wg0',
    ])
  })

  it('takes the text that the command has read, as it must for a pipe', () => {
    const { name, links } = checkNodeConfig(nodeOfConf('/dev/stdin', confText(1, 'ListenPort = 4500')))
    expect([name, readLinkConf(links.find(isWireguard)!, '/dev').listenPort]).toEqual(['wg0', 4_500])
  })

  it('is refused in a simulation, whose random numbers are no secret', async () => {
    await expect(new World({ seed: 1 }).start(checkNodeConfig(nodeOfConf('wg0.conf')))).rejects.toThrow(
      'a simulated node',
    )
  })
})
