/** The examples as a user runs them: by the command, with the kernel's ping and UDP programs. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { StreamView } from '../../src/node/plumbing/plumbing.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { runInProcess } from '../support/cli/in-process.ts'
import { HANG_MS, HANG_S } from '../support/until.ts'
import { type HostState, hostState, NO_STATE, run, temporaryState } from './host-state.ts'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))
const CLI = `${ROOT}dist/cli/main.js`
const ECHO = `${ROOT}test/lab/udp-echo.mjs`
const reason = missing('shim', 'namespaces', 'tun', 'ip') || (existsSync(CLI) ? '' : 'dist is not built')
const noPing = run('ping', ['-V']).code === 0 ? '' : 'no ping'

const example = (name: string): string => `${ROOT}docs/examples/labs/${name}.yaml`

function inNamespace(namespace: string, ...command: string[]): { code: number; text: string } {
  return run('ip', ['netns', 'exec', namespace, ...command])
}

describe.skipIf(reason !== '')(titleWithSkipReason('the example labs, in namespaces', reason), () => {
  let state = NO_STATE

  function putnext(...args: string[]): { code: number; text: string } {
    return run('env', [`PUTNEXT_STATE_DIR=${state.path}`, process.execPath, CLI, ...args])
  }
  function result(...args: string[]): Record<string, unknown> {
    const { code, text } = putnext(...args, '--json')
    expect(text, `exit code ${code}`).toMatch(/^\{.*\}\n$/)
    return (JSON.parse(text) as { result: Record<string, unknown> }).result
  }
  /** Datagrams that come back from port 7, asked from kernel sockets. */
  function echoes(namespace: string, address: string, count: number): number {
    const { text } = inNamespace(namespace, process.execPath, ECHO, address, '7', `${count}`, `${HANG_MS}`)
    return (JSON.parse(text) as { received: number }).received
  }
  function pings(namespace: string, address: string, count: number): number {
    // The kernel counts the replies: ping(8) does not wait long for the last one.
    const replies = (): number => {
      const { text } = inNamespace(namespace, 'cat', '/proc/net/snmp', '/proc/net/snmp6')
      if (address.includes(':')) return Number(/^Icmp6InEchoReplies\s+(\d+)/m.exec(text)![1])
      const [names, values] = text.match(/^Icmp: .*/gm)!.map(line => line.split(' '))
      return Number(values![names!.indexOf('InEchoReps')])
    }
    const before = replies()
    inNamespace(namespace, 'ping', '-q', '-f', '-W1', `-c${count}`, address)
    for (const end = performance.now() + HANG_MS; replies() - before < count && performance.now() < end;);
    return replies() - before
  }

  describe('inetd.yaml', () => {
    let before: HostState
    beforeAll(() => {
      state = temporaryState()
      before = hostState(shim!, 'inetd', state.path)
      expect(putnext('lab', 'up', example('inetd'))).toMatchObject({ code: 0 })
    })
    afterAll(() => {
      expect(putnext('lab', 'down', example('inetd'))).toMatchObject({ code: 0 })
      expect(hostState(shim!, 'inetd', state.path)).toEqual({ ...before, files: [] })
      state.remove()
    })

    it('up twice is a no-op that says so', () => {
      expect(result('lab', 'up', example('inetd'))).toMatchObject({ name: 'inetd', result: 'already' })
    })

    it.skipIf(noPing !== '')(
      titleWithSkipReason("the kernel's ping is answered, both families, none lost", noPing),
      () => {
        expect(pings('inetd-n1', '10.77.1.2', 500)).toBe(500)
        expect(pings('inetd-n1', 'fd77:1::2', 500)).toBe(500)
      },
    )

    it('echo answers kernel sockets, both families', () => {
      expect(echoes('inetd-n1', '10.77.1.2', 100)).toBe(100)
      expect(echoes('inetd-n1', 'fd77:1::2', 100)).toBe(100)
    })

    it('echo copies no byte in user space, and a capture has its datagrams', async () => {
      const file = join(state.path, 'n1.pcapng')
      const args = [CLI, 'capture', 'inetd/n1', '-w', file, '--filter', 'udp', '--count', '6']
      const capture = spawn(process.execPath, args, {
        env: { ...process.env, PUTNEXT_STATE_DIR: state.path },
      })
      const ended = once(capture, 'close')
      const copied = () => JSON.parse(putnext('copies', 'inetd/n1', '-c', '1', '--json').text).copiedBytes
      await once(capture.stderr, 'data')
      expect(echoes('inetd-n1', '10.77.1.2', 3)).toBe(3)
      expect(await ended).toEqual([0, null])
      expect(statSync(file).size).toBeGreaterThan(500)
      rmSync(file)
      const before = copied()
      expect(echoes('inetd-n1', '10.77.1.2', 100)).toBe(100)
      expect(copied()).toMatchObject({ stack: before.stack, edge: before.edge })
    })

    it('the device has the MTU of the file, and the addresses of the node', () => {
      const { text } = inNamespace('inetd-n1', 'ip', 'addr', 'show', 'self')
      for (const part of ['mtu 1500', '10.77.1.2/32', 'fd77:1::2/128']) expect(text).toContain(part)
    })

    it('status and logs tell of the node', () => {
      const { labs } = result('lab', 'status', 'inetd')
      expect(labs).toMatchObject([
        { name: 'inetd', nodes: [{ name: 'n1', state: 'running', healthy: true }] },
      ])
      expect(putnext('lab', 'logs', 'inetd/n1').text).toContain('node.started')
    })

    it('a program in the namespace has its exit code passed on', () => {
      expect(putnext('lab', 'exec', 'n1', '--', 'sh', '-c', 'exit 5').code).toBe(5)
      expect(putnext('lab', 'exec', 'n9', '--', 'true')).toMatchObject({ code: 1 })
      expect(putnext('lab', 'exec', 'n1').code).toBe(2)
    })
  })

  describe('pair.yaml', () => {
    let before: HostState
    beforeAll(() => {
      state = temporaryState()
      before = hostState(shim!, 'pair', state.path)
      expect(putnext('lab', 'up', example('pair'))).toMatchObject({ code: 0 })
    })
    afterAll(() => {
      expect(putnext('lab', 'down', 'pair')).toMatchObject({ code: 0 })
      expect(hostState(shim!, 'pair', state.path)).toEqual({ ...before, files: [] })
      state.remove()
    })

    const stackPing = async (node: string, address: string, wait = `${HANG_S}s`): Promise<number> => {
      const words = ['ping', node, address, '-c', '5', '-i', '10ms', '-W', wait, '--json']
      const { stdout } = await runInProcess({ PUTNEXT_STATE_DIR: state.path }, ...words)
      return JSON.parse(stdout).result.summary.received
    }

    const impairedLinks = (): string[] =>
      ['n1', 'n2'].flatMap(node =>
        (result('plumb', `pair/${node}`)['streams'] as StreamView[])
          .filter(({ instances }) => instances.some(({ label }) => label === 'impair'))
          .map(({ name }) => `${node}:${name}`),
      )

    it('the nodes reach each other, over two devices and a wire, both families', async () => {
      expect(await stackPing('pair/n1', '10.77.2.2')).toBe(5)
      expect(await stackPing('pair/n2', 'fd77:1::2')).toBe(5)
    })

    it.skipIf(noPing !== '')(
      titleWithSkipReason('the kernel host and the nodes reach each other', noPing),
      async () => {
        for (const address of ['10.77.1.2', 'fd77:1::2', '10.77.2.2', 'fd77:2::2'])
          expect([address, pings('pair-host', address, 100)]).toEqual([address, 100])
        expect(await stackPing('pair/n1', '10.77.3.2')).toBe(5)
        expect(echoes('pair-host', 'fd77:1::2', 50)).toBe(50)
      },
    )

    it('a link is made slow and good again while all run', async () => {
      expect(putnext('lab', 'fault', 'impair', 'n1--n2', '--delay', '15ms')).toMatchObject({ code: 0 })
      const { summary } = result('ping', 'pair/n1', '10.77.2.2', '-c', '3', '-i', '10ms', '-W', `${HANG_S}s`)
      expect((summary as { rtt: { min: number } }).rtt.min).toBeGreaterThanOrEqual(29)
      expect(result('lab', 'status', 'pair')).toMatchObject({
        labs: [{ links: [{ impair: { delay: '15ms' } }, {}] }],
      })
      expect(impairedLinks()).toEqual(['n1:eth0', 'n2:eth0'])
      // Load can make any link slow, so loss shows that the other link is spared.
      expect(putnext('lab', 'fault', 'impair', 'n1--n2', '--loss', '100%')).toMatchObject({ code: 0 })
      expect(await stackPing('pair/n1', '10.77.2.2', '300ms')).toBe(0)
      expect(await stackPing('pair/n2', '10.77.3.2')).toBe(5)
      expect(putnext('lab', 'fault', 'impair', 'n1--n2', '--loss', 'much').code).toBe(78)
      expect(putnext('lab', 'fault', 'clear', 'n1--n2')).toMatchObject({ code: 0 })
      expect(impairedLinks()).toEqual([])
      expect(await stackPing('pair/n1', '10.77.2.2')).toBe(5)
    })

    it('a link to a kernel host is impaired in both directions', () => {
      expect(putnext('lab', 'fault', 'impair', 'n2--host', '--delay', '15ms')).toMatchObject({ code: 0 })
      const { text } = inNamespace('pair-host', 'ping', '-q', '-c2', '-i0.2', '10.77.1.2')
      expect(Number(/= ([\d.]+)\//.exec(text)?.[1])).toBeGreaterThanOrEqual(29)
      expect(putnext('lab', 'fault', 'clear', 'n2--host')).toMatchObject({ code: 0 })
    })

    it("the kernel's TCP has 8 MiB echoed over a link that loses one packet in a hundred", () => {
      expect(putnext('lab', 'fault', 'impair', 'n1--n2', '--loss', '1%')).toMatchObject({ code: 0 })
      const client = `${ROOT}docs/examples/programs/echo-client.mjs`
      expect(inNamespace('pair-host', process.execPath, client, '10.77.1.2', '7').text).toContain('unchanged')
      expect(putnext('lab', 'fault', 'clear', 'n1--n2')).toMatchObject({ code: 0 })
    })

    it('a cut link, a partition, and their end', async () => {
      putnext('lab', 'fault', 'down', 'n1--n2')
      expect(await stackPing('pair/n1', '10.77.2.2', '300ms')).toBe(0)
      putnext('lab', 'fault', 'up', 'n1--n2')
      expect(await stackPing('pair/n1', '10.77.2.2')).toBe(5)
      putnext('lab', 'fault', 'partition', 'n1', 'n2,host')
      expect(await stackPing('pair/n1', '10.77.2.2', '300ms')).toBe(0)
      expect(await stackPing('pair/n2', '10.77.3.2')).toBe(5)
      putnext('lab', 'fault', 'heal')
      expect(await stackPing('pair/n1', 'fd77:3::2')).toBe(5)
    })

    it('a node killed, started, paused, continued', async () => {
      const stateOf = (): string => {
        const { labs } = result('lab', 'status', 'pair')
        return (labs as unknown as { nodes: { state: string }[] }[])[0]!.nodes[0]!.state
      }
      expect(putnext('lab', 'fault', 'kill', 'pair/n1')).toMatchObject({ code: 0 })
      expect(stateOf()).toBe('stopped')
      expect(putnext('lab', 'status', 'pair').code).toBe(3)
      expect(putnext('lab', 'prune').code).toBe(0)
      expect(putnext('lab', 'fault', 'start', 'pair/n1')).toMatchObject({ code: 0 })
      expect(await stackPing('pair/n2', '10.77.1.2')).toBe(5)
      putnext('lab', 'fault', 'pause', 'pair/n1')
      expect(stateOf()).toBe('paused')
      expect(await stackPing('pair/n2', '10.77.1.2', '300ms')).toBe(0)
      putnext('lab', 'fault', 'continue', 'pair/n1')
      expect(await stackPing('pair/n2', '10.77.1.2')).toBe(5)
      expect(putnext('lab', 'fault', 'restart', 'pair/n2')).toMatchObject({ code: 0 })
      expect(await stackPing('pair/n1', '10.77.2.2')).toBe(5)
      expect(putnext('lab', 'fault', 'kill', 'pair/host')).toMatchObject({ code: 0 })
      expect(putnext('lab', 'fault', 'kill', 'pair/host')).toMatchObject({ code: 1 })
      expect(putnext('lab', 'fault', 'start', 'pair/host')).toMatchObject({ code: 0 })
    })
  })

  describe('election.yaml', () => {
    let before: HostState
    beforeAll(() => {
      state = temporaryState()
      before = hostState(shim!, 'election', state.path)
      expect(putnext('lab', 'up', '--mode', 'netns', example('election'))).toMatchObject({ code: 0 })
    })
    afterAll(() => {
      expect(putnext('lab', 'down', 'election')).toMatchObject({ code: 0 })
      expect(hostState(shim!, 'election', state.path)).toEqual({ ...before, files: [] })
      state.remove()
    })

    it('one node is down, one hears nobody: the others elect the best of them, and say how', () => {
      expect(putnext('lab', 'fault', 'kill', 'election/n5')).toMatchObject({ code: 0 })
      const deaf = ['push', 'eth0', 'impair', 'direction=in', 'loss=100%']
      expect(putnext('plumb', 'election/n4', ...deaf)).toMatchObject({ code: 0 })
      const told = result('election', 'election/n4')
      expect(told).toMatchObject({ election: 1, winner: 'n3' })
      expect((told['members'] as { state: string }[]).map(({ state: one }) => one)).toEqual([
        ...Array(3).fill('knows the winner'),
        'does not know the winner',
        'does not answer',
      ])
      const steps = told['steps'] as { what: string; member: string; who?: string }[]
      const judges = steps.filter(({ what }) => what === 'judges')
      expect(new Set(judges.map(({ who }) => who))).toEqual(new Set(['n3']))
      // Causes come first, whoever told them.
      const order = ['enters', 'nominates', 'judges', 'has-majority', 'announces', 'agrees', 'has-quorum']
      const first = order.map(wanted => steps.findIndex(({ what }) => what === wanted))
      expect(first).toEqual(first.toSorted((a, b) => a - b))
      expect(first[0]).toBe(0)
    })

    it('a member that starts again knows what it promised, and hears who won', () => {
      expect(putnext('lab', 'fault', 'restart', 'election/n2')).toMatchObject({ code: 0 })
      expect(result('election', 'election/n2', '--last')).toMatchObject({ election: 1, winner: 'n3' })
    })
  })
})
