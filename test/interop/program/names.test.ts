/** Programs under `putnext run` ask the name servers that a node was told of, and learn what plain Node learns in the same place. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ControlClient } from '../../../src/node/control/client.ts'
import { createNamespace, deleteNamespace, netnsPath } from '../../../src/stack/host/namespace.ts'
import { LinkControl } from '../../../src/stack/host/netlink/links.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import type { Shim } from '../../../src/stack/host/shim.ts'
import { isListening } from '../../../src/stack/host/socket-file.ts'
import { shim as loaded, missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { HANG_MS, until } from '../../support/until.ts'

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const COMMAND = here('../../../dist/cli/main.js')
const PROGRAM = here('names-program.mjs')
const tools = ['dnsmasq', 'unshare'].filter(name => findProgram([name]) === null)
const reason = [
  missing('shim', 'namespaces', 'tun', 'ip'),
  existsSync(COMMAND) ? '' : 'dist is not built',
  tools.length === 0 ? '' : `no ${tools.join(', ')}`,
]
  .filter(Boolean)
  .join(', ')

const RECORDS = [
  '--host-record=www.lab.example,10.77.1.80,fd77:1::80',
  '--host-record=server.lab.example,10.77.1.1',
  '--cname=alias.lab.example,www.lab.example',
  '--mx-host=lab.example,www.lab.example,10',
  '--srv-host=_http._tcp.lab.example,www.lab.example,8080,1,2',
  ...Array.from({ length: 20 }, (_, i) => `--txt-record=long.lab.example,${String(i).padEnd(200, 'x')}`),
  '--local=/lab.example/',
]

describe.skipIf(reason !== '')(titleWithSkipReason('names of programs on a node', reason), () => {
  const shim = loaded as Shim
  const netns = `pxn-${process.pid}`
  const children: ChildProcess[] = []
  let directory: string
  let socket: string

  const inside = (...command: string[]): string[] => ['netns', 'exec', netns, ...command]
  const start = (program: string, ...args: string[]): void => {
    children.push(spawn(program, args, { stdio: 'ignore' }))
  }
  const file = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text)
    return join(directory, name)
  }
  /** With a hosts file of its own, and in the place of the host's name servers those of the kernel's side. */
  const run = (...command: string[]): Promise<string> => {
    const hosts = file('hosts', '127.0.0.1 localhost\n10.9.9.9 filed # a comment\n')
    const resolv = file('resolv.conf', 'nameserver 10.77.1.1\nsearch lab.example\n')
    const script = `mount --bind ${hosts} /etc/hosts && mount --bind ${resolv} /etc/resolv.conf && exec "$0" "$@"`
    return new Promise(resolve => {
      execFile(
        'ip',
        inside('unshare', '--mount', 'sh', '-c', script, ...command),
        { timeout: HANG_MS, killSignal: 'SIGKILL' },
        (_error, text, errors) => resolve(text + errors),
      )
    })
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-names-'))
    socket = join(directory, 'n1.sock')
    createNamespace(shim, netns)
    using control = new LinkControl(shim, netnsPath(netns))
    control.setUp('lo')
    control.createBridge('br0', { up: true })
    control.addAddress('br0', '10.77.1.1/24')
    const files = ['--conf-file=/dev/null', '--dhcp-leasefile=/dev/null', '--pid-file=', '--user=root']
    const quiet = [
      '--keep-in-foreground',
      '--no-resolv',
      '--no-hosts',
      '--interface=br0',
      '--bind-interfaces',
    ]
    const lease = ['--dhcp-range=10.77.1.100,10.77.1.110,255.255.255.0,2m', '--domain=lab.example']
    start('ip', ...inside('dnsmasq', ...files, ...quiet, ...lease, ...RECORDS))
    const kernel = { bridge: 'br0' }
    const link = { name: 'eth0', driver: 'tap', device: 'n1', netns, dhcp: true, kernel }
    const config = file('n1.json', JSON.stringify({ version: 1, name: 'n1', links: [link] }))
    start(process.execPath, COMMAND, 'node', 'run', config, '--control', socket)
    await until(() => isListening(socket), 'the node')
  })

  afterAll(async () => {
    for (const child of children.reverse()) {
      const ended = once(child, 'exit')
      child.kill('SIGTERM')
      await ended
    }
    deleteNamespace(shim, netns)
    rmSync(directory, { recursive: true, force: true })
  })

  it('a node says what its DHCP server told it', async () => {
    const { dns } = await new ControlClient(socket).status()
    expect(dns).toEqual({ servers: ['10.77.1.1'], search: ['lab.example'] })
    const text = await new Promise(resolve => {
      execFile(process.execPath, [COMMAND, 'node', 'status', socket], (_error, said) => resolve(said))
    })
    expect(text).toContain('dns: 10.77.1.1; search lab.example')
  })

  it('a program learns the same as on the kernel, over the node', async () => {
    const usual = await run(process.execPath, PROGRAM)
    expect(usual).toContain('"address":"10.77.1.80"')
    const client = new ControlClient(socket)
    const asked = async (): Promise<number> => (await client.counters())['udp']!['datagrams-out'] as number
    const before = await asked()
    expect(await run(process.execPath, COMMAND, 'run', socket, '--', process.execPath, PROGRAM)).toBe(usual)
    expect(await asked()).toBeGreaterThan(before + 10)
  })
})
