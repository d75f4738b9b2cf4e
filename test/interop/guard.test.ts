/** Nodes are killed under connections of the kernel's: their guards reset them, refuse new ones, and give way to the next node. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { guardedPid, isAlive, markedProcesses, signalProcess } from '../../src/lab/state/marks.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import { compiledFile } from '../../src/stack/host/package-path.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const reason = [
  missing('shim', 'namespaces', 'tun', 'ip'),
  existsSync(here('../../dist/node/guard/main.js')) ? '' : 'dist is not built',
  findProgram(['python3']) === null ? 'no python3' : '',
]
  .filter(text => text !== '')
  .join(', ')
const run = promisify(execFile)

const NETNS = `pxg-${process.pid}`
const KERNEL = ['10.77.1.1/24', 'fd77:1::1/64']
/** Of the kernel too, but the node reaches them through a router. */
const FAR = ['10.88.0.1', 'fd88::1']
const PLACES = ['10.77.1.2', 'fd77:1::2', `10.77.1.2,${FAR[0]}`, `fd77:1::2,${FAR[1]}`]
const COMMON = { name: 'l0', netns: NETNS, addresses: ['10.77.1.2/24', 'fd77:1::2/64', 'fe80::2/64'] }
const LINKS = {
  tun: { ...COMMON, driver: 'tun', device: 'k0', kernel: { addresses: KERNEL } },
  tap: { ...COMMON, driver: 'tap', device: 'k0', kernel: { addresses: KERNEL } },
  ethernet: { ...COMMON, driver: 'ethernet', device: 'n0' },
}

interface Started {
  readonly child: ChildProcess
  said(text: string): Promise<void>
  /** Its last line, when it has ended. */
  readonly result: Promise<string>
}

describe.skipIf(reason !== '')(titleWithSkipReason('the guard of a node', reason), () => {
  const children: ChildProcess[] = []
  let directory: string

  const ip = (...lines: string[]) => {
    const running = run('ip', ['-n', NETNS, '-batch', '-'])
    running.child.stdin!.end(lines.join('\n'))
    return running
  }
  const guards = () => markedProcesses(NETNS).filter(record => guardedPid(record) !== null)

  function start(command: string, ...args: string[]): Started {
    const child = spawn(command, args, { env: { ...process.env, PUTNEXT_LAB: NETNS } })
    children.push(child)
    let output = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', data => (output += data))
    const said = (text: string): Promise<void> =>
      until(() => output.includes(text)).catch(() => expect(output).toContain(text))
    return { child, said, result: once(child, 'close').then(() => output.trim().split('\n').at(-1)!) }
  }

  const configOf = (link: object, more: object = {}) => ({
    ...{ version: 1, name: 'n1', control: false, links: [link], services: ['echo'] },
    routes: KERNEL.map(prefix => ({ to: 'default', via: prefix.split('/')[0] })),
    ...more,
  })

  async function startNode(link: object, more?: object): Promise<Started> {
    const file = join(directory, 'n1.json')
    writeFileSync(file, `${JSON.stringify(configOf(link, more), null, 2)}\n`)
    const node = start(process.execPath, compiledFile('cli/main.js'), 'node', 'run', file)
    await node.said('ready: n1')
    return node
  }

  const peer = (...args: string[]): Started =>
    start('ip', 'netns', 'exec', NETNS, 'python3', here('guard-peer.py'), ...args)
  const knock = (places = PLACES): Promise<string> => peer('knock', '7', ...places).result

  async function idle(places = PLACES, port = '7'): Promise<Started> {
    const one = peer('idle', port, ...places)
    await one.said('open')
    return one
  }

  async function end({ child, result }: Started, signal: NodeJS.Signals): Promise<void> {
    child.kill(signal)
    await result
  }

  beforeEach(async () => {
    createNamespace(shim!, NETNS)
    directory = mkdtempSync(join(tmpdir(), 'putnext-guard-'))
    await run('ip', [
      'netns',
      'exec',
      NETNS,
      'sh',
      '-c',
      'echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad',
    ])
    await ip('link set lo up', ...FAR.map(address => `address add ${address} dev lo`))
  })

  afterEach(async () => {
    for (const child of children.splice(0)) child.kill('SIGKILL')
    deleteNamespace(shim!, NETNS)
    rmSync(directory, { recursive: true, force: true })
    await until(() => guards().length === 0, 'the end of guards whose namespace is gone')
  })

  it('the connections of all processors are reset, and a node with another number of them starts', async () => {
    const many = [...PLACES, ...PLACES, ...PLACES]
    for (const processors of [3, 2, 1]) {
      const node = await startNode(LINKS.tun, { processors })
      const waiting = await idle(many)
      await end(node, 'SIGKILL')
      expect(await waiting.result).toBe('ECONNRESET')
      expect(await knock(many)).toBe('ECONNREFUSED')
    }
  })

  it.each(['tun', 'tap', 'ethernet'] as const)(
    '%s: idle peers are reset, new ones refused until the node is back, and an end in order leaves nothing',
    async driver => {
      if (driver === 'ethernet')
        await ip(
          'link add k0 up type veth peer name n0',
          'link set n0 arp off up',
          ...KERNEL.map(prefix => `address add ${prefix} dev k0`),
        )
      const places = [...PLACES, 'fe80::2%k0']
      const first = await startNode(LINKS[driver])
      const waiting = await idle(places)
      await end(first, 'SIGKILL')
      expect(await waiting.result).toBe('ECONNRESET')
      await ip('neighbour flush dev k0')
      expect(await knock(places)).toBe('ECONNREFUSED')
      const [guard] = guards()
      const index = async (): Promise<number> => Number.parseInt((await ip('link show k0')).stdout, 10)
      const before = await index()

      const second = await startNode(LINKS[driver])
      expect(await knock(places)).toBe('ok')
      // The device was never gone, so clients that reconnect always had a route.
      expect(await index()).toBe(before)
      await until(() => !isAlive(guard!), 'the end of the first guard')
      const last = await idle(places)
      await end(second, 'SIGTERM')
      expect(await last.result).toMatch(/^(ECONNRESET|end)$/)
      expect(guards()).toEqual([])
      expect((await ip('link show type tun')).stdout).toBe('')
    },
  )

  it('gives way to a node with the same subnet on another device, and ends when its own device is removed', async () => {
    await end(await startNode(LINKS.tun), 'SIGKILL')
    const kernel = { addresses: ['fd77:1::9/64', '10.77.1.9/24', ...KERNEL] }
    const next = await startNode({ ...LINKS.tun, device: 'k1', kernel })
    expect(await knock()).toBe('ok')
    await end(next, 'SIGKILL')
    await ip('link delete k1')
    await until(() => guards().length === 0, 'the end of the guard')
  })

  it('ends the connections of an attached program when the program is killed, and when its node is', async () => {
    const ipc = join(directory, 'n1.ipc')
    const node = await startNode(LINKS.tun, { ipc })
    const source = `
      import { attach } from '${here('../../dist/ipc/index.js')}'
      import { createServer } from '${here('../../dist/socket/net.js')}'
      createServer(await attach('${ipc}'), socket => socket.on('error', () => {}).pipe(socket))
        .on('error', () => {}).listen(8, () => console.log('listens'))`
    for (const victim of ['program', 'node']) {
      const program = start(process.execPath, '--input-type=module', '-e', source)
      await program.said('listens')
      const waiting = await idle(PLACES, '8')
      await end(victim === 'node' ? node : program, 'SIGKILL')
      // The kernel, too, ends an idle connection of a killed program with a FIN.
      expect(await waiting.result).toBe(victim === 'node' ? 'ECONNRESET' : 'end')
    }
  })

  it('does not stay when a program exits without closing its node', async () => {
    const source = `
      import { checkNodeConfig, Node } from '${here('../../dist/node/index.js')}'
      await Node.start(checkNodeConfig(${JSON.stringify(configOf(LINKS.tun))}))
      process.stdin.on('end', () => process.exit()).resume()
      console.log('started')`
    const program = start(process.execPath, '--input-type=module', '-e', source)
    await program.said('started')
    const waiting = await idle()
    program.child.stdin!.end()
    expect(await waiting.result).toBe('ECONNRESET')
    await until(() => guards().length === 0, 'the end of the guard')
  })

  it('is not there with "guard: false"', async () => {
    await startNode(LINKS.tun, { guard: false })
    expect(guards()).toEqual([])
  })

  describe('shared by the nodes of a process', () => {
    const at = (...numbers: number[]): string[] => numbers.map(n => `10.78.${n}.2`)
    const deviceIndex = async (n: number): Promise<number> =>
      Number.parseInt((await ip(`link show k${n}`)).stdout, 10)

    /** Starts guard-nodes.mjs. `order` resolves when it has carried out a line. */
    function startProcess() {
      const started = start(process.execPath, here('guard-nodes.mjs'), NETNS)
      let count = 0
      const order = (...words: (string | number)[]): Promise<void> => {
        started.child.stdin!.write(`${words.join(' ')}\n`)
        return started.said(`done ${++count}\n`)
      }
      return { ...started, order }
    }

    it('answers for killed nodes while the others run, and gives each back alone', async () => {
      const { order } = startProcess()
      await order('start', 1, 2, 3, 4)
      expect(guards()).toHaveLength(1)
      const before = await deviceIndex(1)
      for (const n of [1, 2]) {
        const waiting = await idle(at(n))
        await order('abandon', n)
        expect(await waiting.result).toBe('ECONNRESET')
      }
      expect([await knock(at(1, 2)), await knock(at(3, 4))]).toEqual(['ECONNREFUSED', 'ok'])
      expect(guards()).toHaveLength(2)

      await order('start', 1)
      expect([await knock(at(1)), await knock(at(2))]).toEqual(['ok', 'ECONNREFUSED'])
      expect(await deviceIndex(1)).toBe(before)
      await ip('link delete k2')
      await until(() => guards().length === 1, 'the end of the guard that answers')

      // A power-off leaves neither a device nor a guard, and no reset ends the peer's connection.
      await idle(at(3))
      await order('kill', 3)
      await expect(deviceIndex(3)).rejects.toThrow()
      expect((await run('ip', ['netns', 'exec', NETNS, 'ss', '-Htn'])).stdout).toMatch(
        /ESTAB.*10\.78\.3\.2:7/,
      )
      await order('close', 1, 4)
      expect(guards()).toEqual([])
    })

    it('lets the other nodes run while a node waits for its guard, and leaves a borrowed device to it', async () => {
      await ip('tuntap add k1 mode tun')
      const { order } = startProcess()
      await order('start', 1, 2)
      const waiting = await idle(at(1))
      await order('abandon', 1)
      expect(await waiting.result).toBe('ECONNRESET')
      const shellOf = (pid: number): boolean => readFileSync(`/proc/${pid}/comm`, 'utf8') === 'sh\n'
      const answering = guards().find(({ pid }) => !shellOf(pid))!
      signalProcess(answering, 'SIGSTOP')
      try {
        await order('begin', 1)
        expect(await knock(at(2))).toBe('ok')
      } finally {
        signalProcess(answering, 'SIGCONT')
      }
      await order('await', 1)
      expect(await knock(at(1))).toBe('ok')
      await order('close', 1, 2)
      expect((await ip('address show k1')).stdout).not.toContain('10.78.1.1')
    })

    it('is replaced when it is killed, and answers for all nodes when their process dies', async () => {
      const first = startProcess()
      await first.order('start', 1, 2)
      const [shell] = guards()
      signalProcess(shell!, 'SIGKILL')
      await until(() => guards().some(({ pid }) => pid !== shell!.pid), 'a new guard')
      await first.order('start', 3, 4, 5)
      await first.order('close', 2, 5)
      await first.order('start', 2)
      const waiting = await idle(at(1, 2, 3, 4))
      // A node that was killed just before has another guard, which stays.
      await first.order('abandon', 4)
      await end(first, 'SIGKILL')
      expect(await waiting.result).toBe('ECONNRESET')
      expect(guards()).toHaveLength(2)

      await startProcess().order('start', 2)
      await ip('link delete k3')
      expect([await knock(at(2)), await knock(at(1, 4))]).toEqual(['ok', 'ECONNREFUSED'])
    })
  })
})
