/** The kernel beside a stack: its name, the notice for its servers, and captures of whole nodes. */
import { spawnSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Writable } from 'node:stream'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { nodeRecorder } from '../../src/lab/kinds/node-recorder.ts'
import { openLab } from '../../src/lab/kinds/open-lab.ts'
import { missing, titled } from '../../src/stack/host/testing/requirements.ts'
import { linkOfPacket } from '../../src/stack/module/capture/link-comment.ts'
import { FLAG_OUTBOUND, LINKTYPE_RAW } from '../../src/stack/module/capture/pcapng.ts'
import { readPcapng } from '../../src/stack/module/capture/pcapng-reader.ts'
import { MAIN } from '../interop/guide/shell.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const LABS = {
  pnhalf: 'nodes: {a: {}, r: {}, b: {}}, links: [a -- r, {endpoints: [r, b], impair: {delay: 1ms}}]',
  pnwhole: 'ethernet: true, nodes: {x: {}, y: {}, z: {}}, links: [x -- y, y -- z]',
}
const reason = [missing('shim', 'packet', 'namespaces', 'ip'), existsSync(MAIN) ? '' : 'dist is not built']
  .filter(Boolean)
  .join(', ')

describe.skipIf(reason !== '')(titled("the kernel's half of a node", reason), () => {
  let state = NO_STATE

  function putnext(...words: string[]): { stdout: string; stderr: string } {
    const env = { ...process.env, PUTNEXT_STATE_DIR: state.path }
    const result = spawnSync(process.execPath, [MAIN, ...words], { env, encoding: 'utf8' })
    expect(result.status, result.stderr).toBe(0)
    return result
  }

  /** @returns for each node, the link and direction of the ICMP packets that cross it during `act` */
  async function crossing(lab: string, nodes: string[], act: () => void): Promise<string[][]> {
    const handle = await openLab(lab, state.path)
    const stop = new AbortController()
    const captures: Promise<string[]>[] = []
    for (const node of nodes) {
      const chunks: Buffer[] = []
      const sink = new Writable({ write: (chunk, _, done) => done(void chunks.push(chunk)) })
      const describeFile = (): string[] => {
        const { packets, interfaces, statistics } = readPcapng(Buffer.concat(chunks))
        // libpcap refuses a second interface of this type.
        expect(interfaces).toMatchObject([{ linkType: LINKTYPE_RAW }])
        expect(statistics).toMatchObject([{ received: packets.length, dropped: 0 }])
        return packets.map(
          one => `${linkOfPacket(one, interfaces[0])} ${one.flags === FLAG_OUTBOUND ? 'out' : 'in'}`,
        )
      }
      await new Promise<void>((started, failed) => {
        const done = nodeRecorder(handle, node, { filter: 'icmp' })(sink, stop.signal, started)
        done.catch(failed)
        captures.push(done.then(describeFile))
      })
    }
    try {
      act()
    } finally {
      stop.abort()
    }
    return await Promise.all(captures)
  }

  beforeAll(() => {
    state = temporaryState()
    for (const [name, text] of Object.entries(LABS)) {
      const file = join(state.path, `${name}.yaml`)
      writeFileSync(file, `{version: 1, name: ${name}, shareProcesses: 1, ${text}}`)
      putnext('lab', 'up', file)
    }
  })
  afterAll(() => {
    putnext('lab', 'prune', '--all')
    state.remove()
  })

  it('is in the status, with both families', () => {
    const [{ nodes }] = JSON.parse(putnext('lab', 'status', 'pnhalf', '--json').stdout).result.labs
    expect(nodes[2].kernel).toMatchObject({ name: 'b.kernel', addresses: ['10.77.3.1', 'fd77:3::1'] })
  })

  it('is named to the user of a server, even one that goes into the background, and not to a client', () => {
    const server = `require('net').createServer(s => s.end('hi')).listen(8000, () => console.log('up'))`
    const start = '("$0" -e "$1" 2>&1 &) | head -n 1'
    const { stderr } = putnext('lab', 'exec', 'b', '--', 'sh', '-c', start, process.execPath, server)
    expect(stderr.match(/b\.kernel:8000 \(10\.77\.3\.1.*not at b\./g)).toHaveLength(1)
    const client = `require('net').connect(8000, 'b.kernel').pipe(process.stdout)`
    expect(putnext('lab', 'exec', 'b', '--', process.execPath, '-e', client)).toMatchObject({
      stdout: 'hi',
      stderr: '',
    })
  })

  it('is suggested when its stack refuses a connection', () => {
    const env = { ...process.env, PUTNEXT_STATE_DIR: state.path }
    const { stderr } = spawnSync(process.execPath, [MAIN, 'nc', 'a', 'b', '8000'], { env, encoding: 'utf8' })
    expect(stderr).toMatch(/nothing listens on .*\n.*hint: .*listens at b\.kernel/)
  })

  it('is captured together with its stack, each packet once', async () => {
    const seen = await crossing('pnhalf', ['a', 'r', 'b'], () => {
      putnext('ping', 'a', 'b.kernel', '-c', '1', '-W', '60s')
      putnext('ping', 'r', 'r.kernel', '-c', '1', '-W', '60s')
    })
    expect(seen).toEqual([
      ['tun0 out', 'eth0 in'],
      ['eth0 in', 'eth1 in', 'tun0 out', 'tun0 in'],
      ['eth0 in', 'eth0 out'],
    ])
  })

  it('a stack that forwards by itself is captured on all links, each packet once', async () => {
    const seen = await crossing(
      'pnwhole',
      ['y', 'z'],
      () => void putnext('ping', 'x', 'z', '-c', '1', '-W', '60s'),
    )
    expect(seen).toEqual([
      ['eth0 in', 'eth1 in'],
      ['eth0 in', 'eth0 out'],
    ])
  })
})
