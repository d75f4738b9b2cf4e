/** A farm in namespaces: the kernel's curl asks, stacks and programs of Node on the kernel's own stack answer. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { killNode } from '../../src/lab/netns/node-faults.ts'
import { pruneLabs } from '../../src/lab/netns/prune.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { bringUp } from '../../src/lab/netns/up.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import type { BackendView } from '../../src/node/control/farm-messages.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'
import { NO_STATE, run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason = [
  missing('shim', 'packet', 'namespaces', 'ip'),
  existsSync(CLI) ? '' : 'dist is not built',
  findProgram(['curl']) === null ? 'no curl' : '',
]
  .filter(Boolean)
  .join(', ')

const later = promisify(execFile)
const VIRTUAL = '10.5.0.100'
/** Of the shopping list in the guide. */
const LIST = 8_080
const GUIDE = 'docs/distributed/cluster-services.md'
const SERVERS = ['s1', 's2', 'k1', 'k2'] as const
/** What a kernel needs to have an address without telling anybody. */
const SILENT = [
  'sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2',
  `ip address add ${VIRTUAL}/32 dev lo`,
]

/** Some that have not said all: they wait, until a line comes. Tells when all are connected, and what each of them got. */
const WAITING = 40
const WAITERS = `let connected = 0
const all = Array.from({ length: ${WAITING} }, () => {
  const one = require('net').connect(80, '${VIRTUAL}')
  let got = ''
  one.on('connect', () => { if (++connected === ${WAITING}) console.error('connected') })
  one.on('data', data => { got += data })
  one.on('error', error => { got = error.code })
  one.on('close', () => console.log(got.trim().split(/\\s/).at(-1)))
  one.write('GET / HTTP/1.1\\r\\nhost: farm\\r\\nconnection: close\\r\\n')
  return one
})
process.stdin.once('data', () => { for (const one of all) if (one.writable) one.write('\\r\\n'); process.stdin.pause() })`

function labOf(mode: 'direct' | 'nat' | 'requests', folder: string): string {
  const isDirect = mode === 'direct'
  const kernelHost = (name: string): string => {
    const program = join(folder, `${name}.cjs`)
    writeFileSync(program, `require('http').createServer((q, a) => a.end('${name} ')).listen(80)\n`)
    return JSON.stringify([...(isDirect ? SILENT : []), `"${process.execPath}" ${program} >/dev/null 2>&1 &`])
  }
  const stack = (name: string): string => {
    mkdirSync(join(folder, name))
    writeFileSync(join(folder, name, 'index.html'), `${name} `)
    const silent = isDirect ? `silent: [${VIRTUAL}/32], ` : ''
    return `{ ${silent}ipc: true, services: { files: { directory: ${folder}/${name} } }, addresses: `
  }
  const farm = (port: number, more: string): string =>
    `{ address: ${VIRTUAL}, port: ${port}, mode: ${mode}, ${more} }`
  const web = farm(80, 'check: { http: / }, backends: [10.5.0.1, 10.5.0.2, 10.5.0.3, 10.5.0.4]')
  const list = farm(LIST, 'backends: [10.5.0.1, 10.5.0.2, 10.5.0.5]')
  return `version: 1
name: pnfarm
ethernet: true
nodes:
  switch: { kind: switch }
  s1: ${stack('s1')} [10.5.0.1/24] }
  s2: ${stack('s2')} [10.5.0.2/24] }
  s3: { ipc: true, addresses: [10.5.0.5/24] }
  k1: { kind: linux, addresses: [10.5.0.3/24], exec: ${kernelHost('k1')} }
  k2: { kind: linux, addresses: [10.5.0.4/24], exec: ${kernelHost('k2')} }
  front:
    addresses: [10.5.0.10/24]
    depends_on: { s1: healthy, s2: healthy, k1: healthy, k2: healthy }
    services:
      store: { directory: ${folder}/store }
      balancer: [${web}, ${list}]
  client: { kind: linux, addresses: [10.5.0.20/24] }
links: [s1 -- switch, s2 -- switch, s3 -- switch, k1 -- switch, k2 -- switch, front -- switch, client -- switch]
`
}

describe.skipIf(reason !== '')(titleWithSkipReason('a farm in namespaces', reason), () => {
  let state = NO_STATE
  beforeEach(() => {
    state = temporaryState()
  })
  const programs: ChildProcess[] = []
  afterEach(async () => {
    for (const program of programs.splice(0)) program.kill()
    await pruneLabs(FEATURES, { shim: shim!, state: state.path, all: true })
    state.remove()
  })

  /** Who answers, of some requests, each on a connection of its own. */
  const ask = (count: number): string[] => {
    const urls = `http://${VIRTUAL}/?[1-${count}]`
    const options = ['-sS', '-H', 'connection: close', '--max-time', '60']
    const { code, text } = run('ip', ['netns', 'exec', 'pnfarm-client', 'curl', ...options, urls])
    expect(code, text).toBe(0)
    return text.trim().split(' ')
  }

  /** Asks until each of `servers` has answered: the balancer passes over one that a busy machine holds up. No other may answer. */
  const hearFrom = async (servers: readonly string[]): Promise<void> => {
    const heard = new Set<string>()
    await until(() => {
      const answers = ask(60)
      expect(answers).toHaveLength(60)
      expect(servers).toEqual(expect.arrayContaining(answers))
      for (const name of answers) heard.add(name)
      return heard.size === servers.length
    }, `an answer from each of ${servers}`)
  }

  /** As the guide has it, but for the port, which files have here. */
  const startList = (node: string): void => {
    const [, program] = /^```js\n(\/\/ node list\.mjs[\s\S]*?)^```/m.exec(readFileSync(GUIDE, 'utf8'))!
    const args = [
      '--input-type=module',
      '-e',
      program!.replace('listen(80)', `listen(${LIST})`),
      'list.mjs',
      `pnfarm/${node}`,
      '10.5.0.10',
    ]
    const env = { ...process.env, PUTNEXT_STATE_DIR: state.path }
    programs.push(spawn(process.execPath, args, { env, stdio: 'ignore' }))
  }
  const curl = (...args: readonly string[]): string => {
    const { code, text } = run('ip', [
      'netns',
      'exec',
      'pnfarm-client',
      'curl',
      '-sS',
      '--max-time',
      '60',
      ...args,
    ])
    expect(code, text).toBe(0)
    return text
  }

  it('requests: two of four servers are killed under load, and no client notices', async () => {
    const folder = join(state.path, 'www')
    mkdirSync(folder)
    await bringUp(FEATURES, parseLab('farm.yaml', labOf('requests', folder)), {
      shim: shim!,
      state: state.path,
    })
    const lab = new RunningLab(FEATURES, 'pnfarm', shim!, state.path)
    const front = new ControlClient(lab.directory.socket('front'))
    const serving = async (count: number): Promise<boolean> => {
      const { farms } = await front.farm()
      return farms[0]!.backends.filter(({ state }: BackendView) => state === 'well').length === count
    }
    for (const node of ['s1', 's2', 's3']) startList(node)
    await until(() => serving(4), 'all are well')
    const listed = async (): Promise<readonly BackendView[]> => (await front.farm()).farms[1]!.backends
    await until(
      async () => (await listed()).every(({ state }: BackendView) => state === 'well'),
      'the shopping list is served by all three',
    )
    const list = `http://${VIRTUAL}:${LIST}/`
    for (const thing of ['bread', 'milk']) curl('-X', 'PUT', `${list}${thing}`)
    expect(curl(`${list}?[1-6]`)).toBe('bread\nmilk\n'.repeat(6))
    for (const { requests } of await listed()) expect(requests).toBeGreaterThan(0)

    // Each has one connection, for all that it asks.
    const urls = `http://${VIRTUAL}/?[1-3000]`
    const curls = [1, 2, 3, 4].map(() =>
      later('ip', ['netns', 'exec', 'pnfarm-client', 'curl', '-sS', '--max-time', '60', urls]),
    )
    const answered = async (): Promise<number> =>
      (await front.farm()).farms[0]!.backends.reduce((sum, { requests }) => sum + (requests ?? 0), 0)
    await until(async () => (await answered()) > 500, 'they are under way')
    await killNode(lab, 's1')
    await until(async () => (await answered()) > 2_000, 'they go on')
    await killNode(lab, 's2')
    for (const { stderr, stdout } of await Promise.all(curls)) {
      expect(stderr).toBe('')
      const names = stdout.trim().split(' ')
      expect(names).toHaveLength(3_000)
      expect(new Set(names)).toEqual(new Set(SERVERS))
    }
    await until(() => serving(2), 'two are known to be dead')
    expect(curl(list)).toBe('bread\nmilk\n')
  })

  it.each(['direct', 'nat'] as const)(
    '%s: all answer, and the others go on when one is killed',
    async mode => {
      const folder = join(state.path, 'www')
      mkdirSync(folder)
      await bringUp(FEATURES, parseLab('farm.yaml', labOf(mode, folder)), {
        shim: shim!,
        state: state.path,
      })
      const lab = new RunningLab(FEATURES, 'pnfarm', shim!, state.path)
      const front = new ControlClient(lab.directory.socket('front'))
      const serving = async (count: number): Promise<boolean> => {
        const { farms } = await front.farm()
        return farms[0]!.backends.filter(({ state }: BackendView) => state === 'well').length === count
      }
      await until(() => serving(4), 'all are well')
      await hearFrom(SERVERS)
      const waiters = spawn('ip', ['netns', 'exec', 'pnfarm-client', process.execPath, '-e', WAITERS])
      programs.push(waiters)
      let told = ''
      waiters.stdout.on('data', data => {
        told += data
      })
      // The balancer counts a connection from its first segment on: until a backend answers, another one may get it.
      const connected = once(waiters.stderr, 'data')
      const held = async (): Promise<number[]> =>
        (await front.farm()).farms[0]!.backends.map(({ connections }: BackendView) => connections)
      const sum = (counts: readonly number[]): number => counts.reduce((all, each) => all + each, 0)
      await connected
      await until(async () => sum(await held()) === WAITING, 'all of them wait')
      const [lost, ...kept] = await held()
      await killNode(lab, 's1')
      expect(ask(30)).toHaveLength(30)
      await until(() => serving(3), 'one is known to be dead')
      await until(() => told.split('\n').length > lost!, 'its clients know, though they only wait')
      expect(told).toBe('ECONNRESET\n'.repeat(lost!))
      waiters.stdin.end('go\n')
      await until(() => told.split('\n').length > WAITING, 'the others have their answers')
      const answerers = told.trim().split('\n').slice(lost)
      expect(SERVERS.slice(1).map(name => answerers.filter(one => one === name).length)).toEqual(kept)
      await hearFrom(SERVERS.slice(1))
    },
  )
})
