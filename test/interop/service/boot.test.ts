/** The service `boot` at 10.77.1.2, and its peers in a namespace: udhcpc, dnsmasq, tftp-hpa, curl and tshark. */
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../../src/entry/node.ts'
import type { NodeConfigInput } from '../../../src/node/config/config.ts'
import { createNamespace, deleteNamespace } from '../../../src/stack/host/namespace.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import type { Shim } from '../../../src/stack/host/shim.ts'
import { shim as loaded, missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { seededBytes } from '../../support/seed.ts'
import { until } from '../../support/until.ts'

const absent = ['udhcpc', 'dnsmasq', 'tftp', 'curl', 'tshark', 'tcpdump'].filter(
  name => findProgram([name]) === null,
)
const reason =
  missing('shim', 'namespaces', 'tun', 'ip') || (absent.length === 0 ? '' : `no ${absent.join(', ')}`)
const MAC = '02:00:5e:10:00:07'
const HEAD = '10.77.1.2'
const KERNEL = seededBytes(300_000)

describe.skipIf(reason !== '')(titleWithSkipReason('the boot service and other programs', reason), () => {
  const shim = loaded as Shim
  const netns = `boot-${process.pid}`
  const children: ChildProcess[] = []
  let folder: string
  let node: Node

  /** Runs a program in the namespace. No argument has a space. */
  function launch(line: string) {
    const child = spawn('ip', ['netns', 'exec', netns, ...line.split(' ')], {
      cwd: folder,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    const ended = new Promise<string>(resolve => child.on('close', () => resolve(run.text)))
    const run = { text: '', child, ended }
    children.push(child)
    for (const stream of [child.stdout, child.stderr]) stream.on('data', data => (run.text += String(data)))
    return run
  }

  const inside = (line: string): Promise<string> => launch(line).ended
  const isKernel = (name: string): boolean => readFileSync(join(folder, name)).equals(KERNEL)

  /** The kernel is 10.77.1.1 on the bridge, and `pc` is a card without an address. */
  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'putnext-boot-'))
    mkdirSync(join(folder, 'image'))
    writeFileSync(join(folder, 'image/kernel'), KERNEL)
    writeFileSync(join(folder, 'show'), '#!/bin/sh\n[ "$1" = bound ] && env | sort\nexit 0\n', {
      mode: 0o755,
    })
    const links = [
      'link add br0 up type bridge',
      'addr add 10.77.1.1/24 dev br0',
      `link add pc address ${MAC} type veth peer name port`,
      'link set port master br0 up',
      'link set pc up',
    ]
    writeFileSync(join(folder, 'links'), `${links.join('\n')}\n`)
    createNamespace(shim, netns)
    expect(await inside('ip -batch links')).toBe('')
  })

  afterEach(async () => {
    for (const child of children.splice(0)) child.kill()
    const { arenaWhole } = await node.close()
    deleteNamespace(shim, netns)
    rmSync(folder, { recursive: true })
    expect(arenaWhole).toBe(true)
  })

  async function start(options: object): Promise<void> {
    const links = [
      {
        name: 'tap0',
        driver: 'tap',
        netns,
        offload: 'off',
        addresses: [`${HEAD}/24`],
        kernel: { bridge: 'br0' },
      },
    ]
    const boot = { directory: join(folder, 'image'), machines: { pc1: { mac: MAC } }, ...options }

    node = await Node.start(
      checkNodeConfig({
        version: 1,
        name: 'head',
        arena: { size: '16MiB' },
        links,
        services: { boot },
      } as NodeConfigInput),
    )
  }

  const FIRMWARE = 'udhcpc -i pc -f -q -n -t 20 -T 1 -s ./show -V PXEClient:Arch:00007 -x 93:0007 -O 231'

  async function startDnsmasq(more = ''): Promise<void> {
    const dnsmasq = launch(
      'dnsmasq --keep-in-foreground --conf-file=/dev/null --port=0 --interface=br0 --user=root --no-ping --pid-file= ' +
        `--dhcp-leasefile=/dev/null --log-facility=- --dhcp-range=10.77.1.50,10.77.1.50${more}`,
    )
    await until(() => dnsmasq.text.includes('IP range'))
  }

  it('udhcpc gets a lease and its boot file; tshark finds the messages well-formed', async () => {
    await start({
      dhcp: {
        subnet: '10.77.1.0/24',
        pool: '10.77.1.100-10.77.1.110',
        router: '10.77.1.1',
        dns: HEAD,
        domain: 'lab',
      },
    })
    // Our DHCP messages, TFTP's request, and the confirmation of its options.
    const wanted = `( src ${HEAD} and ( port 67 or udp[8:2] = 6 ) ) or dst port 69`
    const capture = launch(`tcpdump -i br0 -Z root --immediate-mode -U --print -ln -w boot.pcap ${wanted}`)
    await until(() => capture.text.includes('listening'))
    expect((await inside(FIRMWARE)).split('\n')).toEqual(
      expect.arrayContaining([
        ...[
          'ip=10.77.1.100',
          'mask=24',
          'router=10.77.1.1',
          `dns=${HEAD}`,
          'domain=lab',
          'lease=43200',
          'hostname=pc1',
        ],
        ...[
          `siaddr=${HEAD}`,
          'boot_file=ipxe.efi',
          `opt231=${Buffer.from(`http://${HEAD}:6980`).toString('hex')}`,
        ],
      ]),
    )
    // Tshark goes by ports: it takes some of the ephemeral ones for other protocols, or for a traceroute.
    await inside(`curl -sS --local-port 20069 -o got tftp://${HEAD}/kernel`)
    await until(() => capture.text.includes('> 10.77.1.1.20069'))
    capture.child.kill()
    await capture.ended
    const shown = await inside('tshark -r boot.pcap -T fields -e _ws.col.Info -e _ws.expert.message')
    // A client that waits too long asks again.
    expect(shown.replace(/^Running as user.*\n/m, '')).toMatch(
      /^(DHCP Offer.*\t\n)+(DHCP ACK.*\t\n)+(Read Request.*\t\n)+(Option Acknowledgement.*tsize=300000.*\t\n)+$/,
    )
  })

  it('beside dnsmasq, the address comes from there, and the proxy names the boot file', async () => {
    await start({})
    await startDnsmasq()
    const capture = launch(`tcpdump -i br0 -Z root --immediate-mode -c 1 -nvv udp and src ${HEAD}`)
    await until(() => capture.text.includes('listening'))
    // Unlike firmware, udhcpc may take the proxy's offer for a lease, so a second run asks as a plain client.
    const firmware = launch(FIRMWARE)
    const offer = await capture.ended
    firmware.child.kill()
    await firmware.ended
    expect(offer).toMatch(/Server-IP 10\.77\.1\.2.*file "ipxe\.efi".*Offer.*"PXEClient"/s)
    expect(offer).not.toContain('Your-IP')
    expect(await inside(FIRMWARE.replace(/ -V.*/, ''))).toContain('ip=10.77.1.50\n')
    expect(node.counters()['boot']).toMatchObject({ 'dhcp-acks': 0, 'dhcp-naks': 0 })
  })

  it("with the guide's lines, dnsmasq leads firmware to our TFTP, and iPXE to our HTTP", async () => {
    const guide = readFileSync('docs/operation/centre.md', 'utf8')
    writeFileSync(
      join(folder, 'lines'),
      guide
        .match(/^dhcp-.*\n/gm)!
        .join('')
        .replaceAll('10.0.0.1', HEAD),
    )
    writeFileSync(join(folder, 'image/undionly.kpxe'), KERNEL)
    await start({ dhcp: false })
    await startDnsmasq(' --conf-file=lines')
    const fieldOf = (text: string, key: string): string => new RegExp(`^${key}=(.*)`, 'm').exec(text)![1]!
    const first = await inside(FIRMWARE)
    expect(`${Buffer.from(fieldOf(first, 'opt231'), 'hex')}`).toBe(`http://${HEAD}:6980`)
    await inside(`tftp -m binary ${fieldOf(first, 'siaddr')} -c get ${fieldOf(first, 'boot_file')} got`)
    expect(isKernel('got')).toBe(true)
    const second = await inside(`${FIRMWARE} -x 77:${Buffer.from('iPXE').toString('hex')}`)
    expect(await inside(`curl -sS ${fieldOf(second, 'boot_file')}`)).toBe(
      `#!ipxe\nchain http://${HEAD}:6980/boot/ipxe?mac=\${netX/mac}\n`,
    )
  })

  it('curl and tftp-hpa fetch files, and nothing outside the folder', async () => {
    writeFileSync(join(folder, 'secret'), 'secret')
    writeFileSync(join(folder, 'image/text'), 'one\ntwo\rthree\n')
    symlinkSync('../secret', join(folder, 'image/out'))
    symlinkSync('kernel', join(folder, 'image/in'))
    await start({})
    const files = `http://${HEAD}:6980/boot/files`
    expect(await inside(`curl -sSf --tftp-blksize 1400 -o a tftp://${HEAD}/in -o b ${files}/kernel`)).toBe('')
    expect([isKernel('a'), isKernel('b')]).toEqual([true, true])
    expect(await inside(`curl -sI ${files}/kernel`)).toContain('content-length: 300000')
    await inside(`tftp -m ascii ${HEAD} -c get text`)
    expect(readFileSync(join(folder, 'text'), 'utf8')).toBe('one\ntwo\rthree\n')
    for (const path of ['out', '../secret'])
      expect(await inside(`tftp ${HEAD} -c get ${path} stolen`)).toContain('no such file')
    expect(await inside(`curl -s ${files}/out`)).toBe('no such file\n')
    expect(await inside(`tftp ${HEAD} -c put secret`)).toContain('read-only')
  })
})
