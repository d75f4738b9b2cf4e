/**
 * Labs of an ordinary user, in a user namespace. The device may be opened by root only on many machines: in a mount namespace
 * of the test's own, a copy that everybody may open is bound over it; the machine's own is not touched.
 */

import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { isAlive, recordOf } from '../../src/lab/state/marks.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { profilerProblem } from '../../src/tools/copies/profiler.ts'
import { freePort } from '../support/free-port.ts'
import { OTHER_USER, viaUser } from '../support/other-user.ts'
import { HANG_S, until } from '../support/until.ts'
import { cacheOfUser } from '../support/user-cache.ts'
import { type HostState, hostState, NO_STATE, run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
/** Nobody's: not in any file of users. */
const USER = 41_234
const TUN = { major: '10', minor: '200' }

function toolsMissing(): string {
  const absent = ['unshare', 'nsenter', 'setpriv', 'mknod', 'mount'].filter(
    name => findProgram([name]) === null,
  )
  if (absent.length > 0) return `no ${absent.join(', ')}`
  if (!existsSync(CLI)) return 'dist is not built'
  const tried = run('setpriv', [...asUser(), 'unshare', '-Urnm', 'true'])
  return tried.code === 0 ? '' : 'ordinary users may have no user namespace here'
}

function asUser(): string[] {
  return ['--reuid', String(USER), '--regid', String(USER), '--clear-groups', '--']
}

const reason = missing('shim', 'namespaces', 'tun') || toolsMissing()

/** Copies each incoming block twice, in ways that the stack's counters miss. */
const COPIER = `import { putnext } from 'putnext/streams'
function put(q, mp) {
  for (let bp = mp; bp !== null; bp = bp.cont)
    Buffer.concat([Buffer.from(bp.bytes.subarray(bp.rptr, bp.wptr))])
  putnext(q, mp)
}
export default { name: 'copier', hiwat: 9, lowat: 1, open() {}, close() {}, read: { put }, write: { put: putnext } }
`

const SERVER = `require('node:http').createServer((_, response) => response.end('x'.repeat(300_000)))
  .listen(80, () => console.log('up'))`

const TEXT = `version: 1
name: pnuser
nodes:
  n1: {services: [echo]}
  host: {kind: linux}
links: [n1 -- host]
`

describe.skipIf(reason !== '')(titleWithSkipReason('lab without root', reason), () => {
  let folder = NO_STATE
  let state = ''
  let before: HostState
  const file = (): string => join(folder.path, 'lab.yaml')

  beforeEach(() => {
    folder = temporaryState()
    chmodSync(folder.path, 0o755)
    state = join(folder.path, 'state')
    mkdirSync(state)
    chownSync(state, USER, USER)
    writeFileSync(file(), TEXT)
    before = hostState(shim!, 'pnuser', state)
  })
  afterEach(() => {
    putnext('lab', 'prune', '--all')
    expect(hostState(shim!, 'pnuser', join(state, 'putnext'))).toMatchObject({ ...before, files: [] })
    folder.remove()
  })

  const environment = (): string[] => [
    'env',
    '-i',
    `PATH=${process.env['PATH']}`,
    'HOME=/nonexistent',
    `NODE_COMPILE_CACHE=${cacheOfUser(USER)}`,
    `XDG_RUNTIME_DIR=${state}`,
    process.execPath,
    CLI,
  ]
  /** As the user, on the machine as it is. */
  function putnext(...args: string[]): { code: number; text: string } {
    return run('setpriv', [...asUser(), ...environment(), ...args])
  }
  const putnextWithDevice = (...args: string[]): { code: number; text: string } => withDevice(':', args)
  /** As the user, where the device may be opened. @param setUp - a shell command that runs first */
  function withDevice(setUp: string, args: readonly string[]): { code: number; text: string } {
    const device = join(folder.path, 'tun')
    if (!existsSync(device)) run('mknod', ['-m', '666', device, 'c', TUN.major, TUN.minor])
    const script = `${setUp} && mount --bind ${device} /dev/net/tun && exec "$@"`
    return run('unshare', ['-m', 'sh', '-c', script, 'sh', 'setpriv', ...asUser(), ...environment(), ...args])
  }

  it('--play enters a lab that is up already', () => {
    const hosts = TEXT.replace('services: [echo]', 'kind: linux')
    writeFileSync(file(), `${hosts}events: [at 0s: cut n1--host]`)
    expect(putnext('lab', 'up', file()).code).toBe(0)
    expect(putnext('lab', 'up', '--play', file()).code).toBe(0)
    expect(putnext('lab', 'status').text).toContain('n1--host is cut')
  })

  it('has the compile cache inside its user namespace', () => {
    const cache = join(folder.path, 'cache')
    mkdirSync(cache)
    chownSync(cache, USER, USER)
    const variables = environment().map(word => word.replace(/(?<=^NODE_COMPILE_CACHE=).*/, cache))
    const cached = (...args: string[]) => run('setpriv', [...asUser(), ...variables, ...args])
    writeFileSync(file(), TEXT.replace('services: [echo]', 'kind: linux'))
    expect(cached('lab', 'up', file()).code).toBe(0)
    const inside = `rm ${cache}/putnext/*; ${process.execPath} ${CLI} --version; ls ${cache}/putnext`
    expect(cached('lab', 'exec', 'host', '--', 'sh', '-ec', inside).text).toContain('run-process.')
  })

  it('refuses shared processes whose guards would exceed the limit of open files together', () => {
    writeFileSync(
      file(),
      'version: 1\nname: pnuser\nshareProcesses: 20\nnodes: {n1..20: {}}\nlinks: [n1 -- n2]\n',
    )
    const { text } = withDevice('ulimit -n 167', ['lab', 'up', file()])
    expect(text).toContain('needs 168 open files, but the limit is 167')
  })

  it("publishes a Linux program's port on a stack", async () => {
    const port = await freePort()
    writeFileSync(file(), TEXT.replace('[echo]', `[echo], ports: ["${port}:80"]`))
    expect(putnextWithDevice('lab', 'up', file())).toMatchObject({ code: 0 })
    const page = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}/`)).text()
    await expect(page()).rejects.toThrow('fetch failed')
    const script = join(folder.path, 'server.cjs')
    writeFileSync(script, SERVER, { mode: 0o644 })
    const start = `(${process.execPath} ${script} 2>&1 &) | head -n 1`
    expect(putnext('lab', 'exec', 'n1', '--', 'sh', '-c', start)).toEqual({ code: 0, text: 'up\n' })
    expect(await page()).toBe('x'.repeat(300_000))
  })

  it('publishes UDP on a free port, which a restart keeps', async () => {
    writeFileSync(file(), TEXT.replace('[echo]', '[echo], ports: ["0:7/udp"]'))
    expect(putnextWithDevice('lab', 'up', file())).toMatchObject({ code: 0 })
    const [, port] = /n1: port (\d+) of 127.0.0.1 leads to its port 7\/udp/.exec(
      putnext('lab', 'status').text,
    )!
    expect(putnext('lab', 'fault', 'restart', 'n1')).toMatchObject({ code: 0 })
    const socket = createSocket('udp4')
    socket.send('hello', Number(port), '127.0.0.1')
    expect(`${(await once(socket, 'message').finally(() => socket.close()))[0]}`).toBe('hello')
  })

  it.each([
    ['on the stack', ''],
    ["on the kernel's sockets", 'kernel: true, address: 0.0.0.0, from: [192.0.2.1]'],
  ])("a published store %s admits only the lab's user and root, also after a restart", async (_, keys) => {
    const port = await freePort()
    const services = `{store: {directory: ${state}/data, ${keys}}, etcd: {${keys}}}, ports: ["${port}:2379"]`
    writeFileSync(file(), TEXT.replace('[echo]', services))
    const ask = async (user: number): Promise<string> =>
      (await fetch(`http://127.0.0.1:${(await viaUser('127.0.0.1', port, user)).tcp}/version`)).text()
    for (const command of [
      ['up', file()],
      ['fault', 'restart', 'n1'],
    ]) {
      expect(putnextWithDevice('lab', ...command)).toMatchObject({ code: 0 })
      for (const user of [USER, 0]) expect(await ask(user)).toContain('etcdserver')
      expect(await ask(OTHER_USER)).toContain("only the lab's user and root")
    }
  })

  it("a store that is started by hand on a Linux host admits only the lab's user and root through its ports", async () => {
    const [closed, shared] = [await freePort(), await freePort()]
    const ports = `ports: ["${closed}:2379", "${shared}:2380"]`
    writeFileSync(file(), TEXT.replace('kind: linux', `kind: linux, ${ports}`))
    expect(putnextWithDevice('lab', 'up', file())).toMatchObject({ code: 0 })
    const ask = async (port: number, user: number): Promise<string> =>
      (await fetch(`http://127.0.0.1:${(await viaUser('127.0.0.1', port, user)).tcp}/version`)).text()
    for (const [port, to, from] of [
      [closed, 2_379, '10.0.0.0/8'],
      [shared, 2_380, '127.0.0.1'],
    ] as const) {
      const config = join(folder.path, `${to}.yaml`)
      const etcd = `{kernel: true, address: 0.0.0.0, port: ${to}, from: [${from}]}`
      const services = `{store: {directory: ${state}/${to}}, etcd: ${etcd}}`
      writeFileSync(config, `{version: 1, name: own${to}, control: false, services: ${services}}`, {
        mode: 0o644,
      })
      const start = `${process.execPath} ${CLI} node run ${config} >/dev/null 2>&1 &`
      expect(putnext('lab', 'exec', 'host', '--', 'sh', '-c', start)).toMatchObject({ code: 0 })
      await until(async () => (await ask(port, USER).catch(() => '')).includes('etcdserver'))
      expect(await ask(port, 0)).toContain('etcdserver')
    }
    expect(await ask(closed, OTHER_USER)).toMatch(/only the lab's user and root.*add 127.0.0.1 to ."from/)
    expect(await ask(shared, OTHER_USER)).toContain('etcdserver')
  })

  it('comes up in a user namespace, is found by later commands, and leaves nothing', async () => {
    const port = await freePort()
    const text = TEXT.replace('[echo]', `[echo], ports: ["${port}:7"]`)
    writeFileSync(file(), text)
    const echo = async (): Promise<string> => {
      const socket = connect(port, '127.0.0.1')
      socket.write('hello')
      return `${await once(socket, 'data').finally(() => socket.destroy())}`
    }
    expect(putnextWithDevice('lab', 'up', file())).toMatchObject({ code: 0 })
    expect(hostState(shim!, 'pnuser', state).namespaces).toEqual([])
    const status = JSON.parse(putnext('lab', 'status', '--json').text)
    expect(status.result.labs[0].nodes.map((node: { healthy: boolean }) => node.healthy)).toEqual([
      true,
      true,
    ])
    expect(await echo()).toBe('hello')
    expect(putnext('lab', 'fault', 'restart', 'n1')).toMatchObject({ code: 0 })
    expect(await echo()).toBe('hello')
    const forwarding = ['lab', 'exec', 'host', '--', 'cat', '/proc/sys/net/ipv4/ip_forward']
    expect(putnext(...forwarding)).toEqual({ code: 0, text: '1\n' })
    expect(putnext('lab', 'exec', 'host', '--', 'pwd')).toEqual({ code: 0, text: `${process.cwd()}\n` })
    expect(putnext('lab', 'fault', 'down', 'n1--host')).toMatchObject({ code: 0 })
    const recording = join(state, 'lab.jsonl')
    expect(putnext('lab', 'record', '-o', recording, '--seconds', '0.1')).toMatchObject({ code: 0 })
    expect(readFileSync(recording, 'utf8')).toMatch(/"action":"cut".*"type":"counts","node":"host"/s)
    const listed = putnext('connections', 'host', '--seconds', '0.7')
    expect(listed).toEqual({ code: 0, text: 'host has no TCP connections\n' })
    const more = text.replace('nodes:', 'nodes:\n  n2:').replace('[n1', '[n2 -- host, n1')
    writeFileSync(file(), more.replace('[echo]', '[echo, discard]'))
    const preview = putnext('lab', 'up', '--reconfigure', '--dry-run', '--json', file()).text
    expect(preview).toContain('"change":{"ending":[],"restarting":["n1"],"added":["n2"]}')
    writeFileSync(file(), more)
    expect(putnext('lab', 'up', '--reconfigure', file())).toMatchObject({ code: 0 })
    expect(putnext('ping', 'pnuser/n2', 'host', '-c', '1', '-W', `${HANG_S}s`)).toMatchObject({ code: 0 })
    // Some servers overwrite their environment, and with it the lab's mark.
    const server = 'env -i sleep 300 >/dev/null 2>&1 & echo $!'
    const record = recordOf(Number(putnext('lab', 'exec', 'host', '--', 'sh', '-c', server).text))!
    expect(isAlive(record)).toBe(true)
    expect(putnext('lab', 'down', 'pnuser')).toMatchObject({ code: 0 })
    expect(isAlive(record)).toBe(false)
    expect(readdirSync(join(state, 'putnext'))).toEqual([])
  })

  it("bench copies gets devices too, and counts a module's copies in each direction", ({ skip }) => {
    skip(profilerProblem() !== null, profilerProblem() ?? '')
    const module = join(folder.path, 'copier.mjs')
    writeFileSync(module, COPIER)
    const { code, text } = putnextWithDevice(
      'bench',
      'copies',
      '--quick',
      '--rounds',
      '1',
      '--module',
      module,
    )
    expect(code, text).toBe(0)
    expect(text).toContain('the kernel at the other end of a device')
    const copies = [...text.matchAll(/^\w+ing with your module: (\S+) copies/gm)]
    expect(copies.map(([, perByte]) => Math.round(Number(perByte)))).toEqual([0, 2])
    expect(text).toMatch(/^copier.mjs:4 .*receiving/m)
  })

  it('that fails takes all back, inside the user namespace too', () => {
    writeFileSync(file(), TEXT.replace('{kind: linux}', '{kind: linux, exec: ["exit 3"]}'))
    const failed = putnextWithDevice('lab', 'up', file())
    expect(failed.code).toBe(1)
    expect(failed.text).toContain('exit code 3')
    expect(readdirSync(join(state, 'putnext'))).toEqual([])
  })

  it('where the device is closed to users: exit code 77, what is missing, what helps', ({ skip }) => {
    const opened = run('setpriv', [...asUser(), 'sh', '-c', ': <> /dev/net/tun'])
    skip(opened.code === 0, 'every user may open /dev/net/tun here')
    const { code, text } = putnext('lab', 'up', file())
    expect(code).toBe(77)
    expect(text).toContain('/dev/net/tun does not open: its mode')
    expect(text).toContain('--mode inproc')
  })
})
