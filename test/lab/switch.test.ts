/** The lab switch.yaml, from an empty folder on: its comments as they are typed, then what they promise. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { StreamView } from '../../src/node/plumbing/plumbing.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { LINKTYPE_ETHERNET } from '../../src/stack/module/capture/pcapng.ts'
import { readPcapng } from '../../src/stack/module/capture/pcapng-reader.ts'
import { GuideShell, MAIN, readerEnvironment } from '../interop/guide/shell.ts'
import { until } from '../support/until.ts'
import { hostState, NO_STATE, temporaryState } from './host-state.ts'

const EXAMPLES = fileURLToPath(new URL('../../docs/examples/', import.meta.url))
const FILE = readFileSync(join(EXAMPLES, 'labs/switch.yaml'), 'utf8')
/** What the comments of the file have its reader type. */
const COMMANDS = [...FILE.matchAll(/^# {3}((?:sudo|putnext|npm) .+?)(?: {2,}#.*)?$/gm)].map(
  ([, line]) => line!,
)
const APP = `const http = require('node:http')
http.createServer((request, response) => response.end('read by whoever can')).listen(8080, () => console.log('listens'))
`
const SAID = 'read by whoever can'
const TYPE_IPV4 = 0x0800
/** Of the module cipher. */
const PROTOCOL_SEALED = 253

const reason = [
  missing('shim', 'packet', 'namespaces', 'ip'),
  existsSync(MAIN) ? '' : 'dist is not built',
  findProgram(['npm']) === null ? 'no npm' : '',
]
  .filter(Boolean)
  .join(', ')

describe.skipIf(reason !== '')(titleWithSkipReason('docs/examples/labs/switch.yaml', reason), () => {
  let directory = NO_STATE
  let env: NodeJS.ProcessEnv
  let shell: GuideShell
  const path = (name: string): string => join(directory.path, 'office', name)
  const type = (line: string): Promise<string> => shell.run(line)

  beforeAll(() => {
    directory = temporaryState()
    env = { ...readerEnvironment(directory.path), npm_config_offline: 'true', npm_config_audit: 'false' }
    mkdirSync(path(''))
    copyFileSync(join(EXAMPLES, 'labs/switch.yaml'), path('switch.yaml'))
    copyFileSync(join(EXAMPLES, 'modules/cipher.mjs'), path('cipher.mjs'))
    writeFileSync(path('app.js'), APP)
    shell = new GuideShell(path(''), env)
  })
  afterAll(async () => {
    await type('putnext lab prune --all')
    shell.close()
    directory.remove()
  })

  /** In the background, as in another terminal. */
  const serve = async (line: string): Promise<void> => {
    writeFileSync(path('app.log'), '')
    await type(`${line} >>app.log 2>&1 &`)
    await until(() => readFileSync(path('app.log'), 'utf8').includes('listens'), 'the program')
  }
  const fetchFrom = (node: string, server = 'web'): Promise<string> =>
    type(`putnext curl switch/${node} 'http://${server}:8080/'`)
  const modulesOf = async (node: string, name: string): Promise<Record<string, number>[]> => {
    const { result } = JSON.parse(await type(`putnext plumb switch/${node} --json`)) as {
      result: { streams: StreamView[] }
    }
    return result.streams.flatMap(({ instances }) =>
      instances.filter(({ module }) => module === name).map(({ counters }) => counters),
    )
  }

  /** Frames that pass the switch at web's port meanwhile. */
  const capture = async (act: () => Promise<void>): Promise<Buffer[]> => {
    const words = ['capture', 'switch/s1', '--at', 'eth1', '-w', path('web.pcapng')]
    const capturing = spawn(process.execPath, [MAIN, ...words], { env, stdio: ['ignore', 'ignore', 'pipe'] })
    await once(capturing.stderr, 'data')
    await act()
    const ended = once(capturing, 'exit')
    capturing.kill('SIGINT')
    await ended
    const { interfaces, packets } = readPcapng(readFileSync(path('web.pcapng')))
    expect(interfaces).toMatchObject([{ linkType: LINKTYPE_ETHERNET }])
    return packets.map(({ bytes }) => Buffer.from(bytes))
  }

  /** The guest reads the same in the clear: so the capture would have it. */
  const expectSealed = async (): Promise<void> => {
    const frames = await capture(async () => {
      expect(await fetchFrom('desk')).toBe(SAID)
      expect(await fetchFrom('desk', '[fd20::2]')).toBe(SAID)
      expect(await fetchFrom('guest')).toBe(SAID)
    })
    // Addresses of IPv4: what else passes has other bytes there.
    const to = (frame: Buffer): string => frame.subarray(30, 34).join('.')
    const toDesk = frames.filter(frame => to(frame) === '10.20.0.3' && frame.readUInt16BE(12) === TYPE_IPV4)
    expect(new Set(toDesk.map(frame => frame[23]))).toEqual(new Set([PROTOCOL_SEALED]))
    const legible = frames.filter(frame => frame.includes(SAID))
    expect(new Set(legible.map(to))).toEqual(new Set(['10.20.0.4']))
  }

  it('its comments, as they are typed', async () => {
    const before = hostState(shim!, 'switch', env['PUTNEXT_STATE_DIR']!)
    const said: string[] = []
    for (const line of COMMANDS) {
      if (line.includes(' run ')) await serve(line)
      else said.push(await type(line))
    }
    expect(said.join('\n')).toMatch(/the lab switch is up.*read by.*─ hop +up [1-9].*read by.*is gone/s)
    expect(hostState(shim!, 'switch', env['PUTNEXT_STATE_DIR']!)).toEqual({ ...before, files: [] })
  })

  it('the lab comes up again, and all reach each other', async () => {
    expect(await type('putnext lab up switch.yaml')).toContain('the lab switch is up')
    expect(await type('putnext lab ping switch')).toContain('40 of 40 pings answered')
    await serve('putnext run switch/web -- node app.js')
  })

  it("the router's module sees what passes it, in both directions", async () => {
    const before = await modulesOf('router', 'hop')
    expect(await fetchFrom('far')).toBe(SAID)
    const after = await modulesOf('router', 'hop')
    expect(after).toHaveLength(2)
    for (const [i, { up, down }] of after.entries()) {
      expect(up).toBeGreaterThan(before[i]!['up']! + 3)
      expect(down).toBeGreaterThan(before[i]!['down']! + 3)
    }
  })

  it('what web and desk say to each other cannot be read on the switch', expectSealed)

  it('nor after one of them started again: its module is there', async () => {
    expect(await type('putnext lab fault restart switch/web')).toContain('restart web')
    expect(await modulesOf('web', 'cipher')).toHaveLength(1)
    // The restart has ended the node's program too. It had the port.
    await serve('putnext run switch/web -- node app.js')
    await expectSealed()
    expect((await modulesOf('web', 'cipher'))[0]!['opened']).toBeGreaterThan(0)
  })

  it('nothing is left of it', async () => {
    expect(await type('putnext lab down switch')).toContain('the lab switch is gone')
    expect(hostState(shim!, 'switch', env['PUTNEXT_STATE_DIR']!)).toEqual({
      namespaces: [],
      links: [],
      processes: [],
      files: [],
    })
  })
})
