/**
 * Kubernetes' control plane on a store of three nodes, each on its own stack, while clients write and members are killed:
 * leaders and followers in turn, PUTNEXT_KUBERNETES_KILLS times, twice by default.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createNamespace, deleteNamespace, netnsPath } from '../../../src/stack/host/namespace.ts'
import { LinkControl } from '../../../src/stack/host/netlink/links.ts'
import { compiledFile } from '../../../src/stack/host/package-path.ts'
import { missing, shim, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { MAIN } from '../guide/shell.ts'
import { ApiClient, controlPlaneArguments, kubeProgram } from './kubernetes/control-plane.ts'

const KILLS = Number(process.env['PUTNEXT_KUBERNETES_KILLS'] ?? 2)
const NETNS = `pxk-${process.pid}`
const MEMBERS = ['c1', 'c2', 'c3']
const ELECTED = ['kube-controller-manager', 'kube-scheduler'] as const
const MAPS = '/api/v1/namespaces/default/configmaps'
const CLIENTS = 3
/** Between two objects of a client, so that the load leaves processors for the control plane. */
const PAUSE_MS = 30
/** For each step, on a busy machine. */
const LIMIT_MS = 180_000

const reason =
  missing('shim', 'namespaces', 'tun', 'ip') ||
  (existsSync(MAIN) ? '' : 'dist is not built') ||
  (['kube-apiserver', 'kubectl'].every(name => existsSync(kubeProgram(name)))
    ? ''
    : 'scripts/install-peers could not bring kubernetes-server and kubernetes-client')
const run = promisify(execFile)
const addressOf = (member: string): string => `10.79.0.1${member.slice(1)}`

interface Member {
  readonly name: string
  readonly leads: boolean
  readonly silent: boolean
  readonly votes: boolean
}
interface Lease {
  readonly spec: { readonly holderIdentity: string; readonly acquireTime: string; readonly renewTime: string }
}
interface ConfigMap {
  readonly metadata: { readonly name: string }
  readonly data?: { readonly v: string }
}

describe.skipIf(reason !== '')(titleWithSkipReason('Kubernetes on a store of three nodes', reason), () => {
  const running = new Map<string, ChildProcess>()
  let directory: string
  let api: ApiClient
  let args: ReturnType<typeof controlPlaneArguments>
  let isLoaded = true

  const logOf = (name: string): string => readFileSync(join(directory, `${name}.log`), 'utf8')

  function start(name: string, ...command: string[]): void {
    const log = openSync(join(directory, `${name}.log`), 'w')
    const env = { ...process.env, PUTNEXT_STATE_DIR: directory }
    running.set(name, spawn('ip', ['netns', 'exec', NETNS, ...command], { env, stdio: ['ignore', log, log] }))
    closeSync(log)
  }

  async function kill(name: string): Promise<void> {
    const child = running.get(name)!
    running.delete(name)
    if (child.kill('SIGKILL')) await once(child, 'exit')
  }

  /** Fails at once if a program has ended, as those do that lose their lease. */
  async function waitFor<T>(what: string, look: () => Promise<T | false> | T | false): Promise<T> {
    for (const end = performance.now() + LIMIT_MS; performance.now() < end; await delay(200)) {
      for (const [name, { exitCode, signalCode }] of running)
        if ((exitCode ?? signalCode) !== null)
          throw new Error(`${name} has ended:\n${logOf(name).slice(-2_000)}`)
      const found = await look()
      if (found !== false) return found
    }
    throw new Error(`waited in vain for ${what}`)
  }

  const putnext = (...words: string[]) =>
    run(process.execPath, [MAIN, ...words], { env: { ...process.env, PUTNEXT_STATE_DIR: directory } })

  async function startMember(name: string): Promise<void> {
    const link = { name: 'eth0', driver: 'tap', device: name, addresses: [`${addressOf(name)}/24`] }
    const services = { store: { directory: name, replicated: true }, etcd: true }
    const config = {
      version: 1,
      from: 'anyone',
      name,
      links: [{ ...link, netns: NETNS, kernel: { bridge: 'br0' } }],
      services,
    }
    writeFileSync(join(directory, `${name}.json`), `${JSON.stringify(config, null, 2)}\n`)
    start(name, process.execPath, compiledFile('cli/main.js'), 'node', 'run', join(directory, `${name}.json`))
    await waitFor(name, () => logOf(name).includes('ready: '))
  }

  const wholeStore = (): Promise<Member[]> =>
    waitFor('three members with a leader', async () => {
      const asked = await putnext('cluster', 'members', 'c1', '--json').catch(() => null)
      const members: Member[] = asked === null ? [] : JSON.parse(asked.stdout).result.members
      const answering = members.filter(({ votes, silent }) => votes && !silent)
      return answering.length === 3 && members.some(({ leads }) => leads) && members
    })

  const leaseOf = (name: string, isWanted: (spec: Lease['spec']) => boolean = () => true) =>
    waitFor(`the lease of ${name}`, async () => {
      const path = `/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/${name}`
      const { spec } = (await api.call<Lease>('GET', path)).body
      return spec !== undefined && isWanted(spec) && spec
    })

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-kubernetes-'))
    createNamespace(shim!, NETNS)
    api = new ApiClient(shim!, NETNS)
    using control = new LinkControl(shim!, netnsPath(NETNS))
    control.setUp('lo')
    control.createBridge('br0', { up: true })
    control.addAddress('br0', '10.79.0.1/24')
    await Promise.all(MEMBERS.map(startMember))
    await putnext('cluster', 'found', 'c1', addressOf('c2'), addressOf('c3'))
    args = controlPlaneArguments(
      directory,
      MEMBERS.map(name => `http://${addressOf(name)}:2379`),
    )
    start('kube-apiserver', kubeProgram('kube-apiserver'), ...args['kube-apiserver'])
    await waitFor('the apiserver', async () => (await api.call('GET', '/readyz')).status === 200)
    for (const name of ELECTED) start(name, kubeProgram(name), ...args[name])
  })

  afterAll(async () => {
    isLoaded = false
    await Promise.all([...running.keys()].map(kill))
    api.close()
    // The guards of the members end with it.
    deleteNamespace(shim!, NETNS)
    rmSync(directory, { recursive: true, force: true })
  })

  it(`${KILLS} members are killed under load: no lease is lost, and nothing acknowledged is missing`, {
    timeout: (KILLS + 1) * LIMIT_MS,
  }, async () => {
    /** The last value of each object that was acknowledged. */
    const acknowledged = new Map<string, number>()
    const stale: string[] = []
    const seen = { calls: 0, failed: 0, longestMs: 0 }
    async function call(method: string, path: string, body?: object): Promise<Partial<ConfigMap> | number> {
      const began = performance.now()
      const answer = await api.call<ConfigMap>(method, path, body)
      seen.calls++
      seen.longestMs = Math.max(seen.longestMs, performance.now() - began)
      if (answer.status === 200 || answer.status === 201) return answer.body
      seen.failed++
      return answer.status
    }
    async function client(number: number): Promise<void> {
      for (let i = 0; isLoaded; i++, await delay(PAUSE_MS)) {
        const name = `map-${number}-${i}`
        if (typeof (await call('POST', MAPS, { metadata: { name }, data: { v: '1' } })) === 'number') continue
        const changed = await call('PATCH', `${MAPS}/${name}`, { data: { v: '2' } })
        const value = typeof changed === 'number' ? 1 : 2
        acknowledged.set(name, value)
        const read = await call('GET', `${MAPS}/${name}`)
        if (typeof read === 'number' ? read === 404 : Number(read.data?.v) < value) stale.push(name)
      }
    }
    const holders = async (): Promise<string[]> =>
      (await Promise.all(ELECTED.map(name => leaseOf(name)))).map(
        ({ holderIdentity, acquireTime }) => `${holderIdentity} since ${acquireTime}`,
      )
    /** Every client has written, and both leases were renewed, since this was called. */
    async function goesOn(): Promise<void> {
      const [since, before] = [Date.now(), acknowledged.size]
      await Promise.all(ELECTED.map(name => leaseOf(name, ({ renewTime }) => Date.parse(renewTime) > since)))
      await waitFor('more writes', () => acknowledged.size >= before + 10 * CLIENTS)
    }

    const first = await holders()
    const clients = Array.from({ length: CLIENTS }, (_, number) => client(number))
    for (let round = 0; round < KILLS; round++) {
      await goesOn()
      const victims = (await wholeStore()).filter(({ leads }) => leads === (round % 2 === 0))
      const { name } = victims[(round >> 1) % victims.length]!
      await kill(name)
      // It stays dead meanwhile, so only its guard can end its connections.
      await goesOn()
      await goesOn()
      await startMember(name)
    }
    await wholeStore()
    await goesOn()
    isLoaded = false
    await Promise.all(clients)
    const longest = `the longest took ${(seen.longestMs / 1_000).toFixed(2)} s (target: 2 s)`
    console.log(`${KILLS} kills: ${seen.calls} calls, ${seen.failed} failed, ${longest}`)

    expect(await holders()).toEqual(first)
    expect(stale).toEqual([])
    const list = [kubeProgram('kubectl'), ...args.kubectl, 'get', '--raw', MAPS]
    const { stdout } = await run('ip', ['netns', 'exec', NETNS, ...list], { maxBuffer: 1 << 28 })
    const { items } = JSON.parse(stdout) as { items: ConfigMap[] }
    const stored = new Map(items.map(({ metadata, data }) => [metadata.name, Number(data?.v)]))
    expect([...acknowledged].filter(([name, value]) => !((stored.get(name) ?? 0) >= value))).toEqual([])
  })
})
