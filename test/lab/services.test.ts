/** One service, written once, on every stack that there is: its clients see the same. */

import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import * as module from '../../docs/examples/programs/counter.mjs'
import type { SocketHost } from '../../src/distributed/rpc/index.ts'
import type { RpcProcedure } from '../../src/distributed/rpc/stub-types.ts'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { StoreServer } from '../../src/distributed/store/server/server.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { InprocLab, parseLab } from '../../src/entry/lab.ts'
import { callByName } from '../../src/features/cluster/service/moving/follow.ts'
import { HostedService } from '../../src/features/cluster/service/moving/hosted-service.ts'
import { listServices, moveService } from '../../src/features/cluster/service/moving/move.ts'
import type { ServiceModule } from '../../src/features/cluster/service/moving/service.ts'
import { Names } from '../../src/features/naming/service/names.ts'
import { pruneLabs } from '../../src/lab/netns/prune.ts'
import { bringUp } from '../../src/lab/netns/up.ts'
import { LabDirectory } from '../../src/lab/state/lab-directory.ts'
import { delay } from '../../src/stack/base/delay.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { attach } from '../../src/stack/ipc/index.ts'
import { kernelHost } from '../../src/stack/kernel/host.ts'
import { HostDisk } from '../../src/stack/machine/disk.ts'
import { startSimulation } from '../support/sim/simulation.ts'
import { HANG_MS } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const FILE = fileURLToPath(new URL('../../docs/examples/programs/counter.mjs', import.meta.url))
const reason = [missing('shim', 'packet', 'namespaces', 'ip'), existsSync(CLI) ? '' : 'dist is not built']
  .filter(Boolean)
  .join(', ')
const add = module.add as unknown as RpcProcedure<number, number>
const { program, version } = add
const STORE = '10.5.0.1'

const labOf = (directory: string): string => `version: 1
name: pnservice
ethernet: true
nodes:
  switch: { kind: switch }
  keeper: { addresses: [${STORE}/24], ipc: true, services: { store: { directory: ${directory} } } }
  a: { addresses: [10.5.0.2/24], services: &able { names: { store: keeper }, programs: { counter: ${FILE} } } }
  b: { addresses: [10.5.0.3/24], services: *able }
  caller: { addresses: [10.5.0.4/24], ipc: true }
links: [keeper -- switch, a -- switch, b -- switch, caller -- switch]
`

const command = (words: string[], env: NodeJS.ProcessEnv): Promise<{ code: number; text: string }> =>
  new Promise(resolve => {
    execFile(process.execPath, [CLI, ...words], { env, timeout: HANG_MS }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : 1, text: stdout + stderr }),
    )
  })

/** What the counter of a lab in namespaces has now. */
async function total(directory: string): Promise<number> {
  const host = await attach(new LabDirectory('pnservice', directory).sockets('caller').ipc)
  const store = await connectStore(host, { address: STORE })
  const names = new Names(store, host.runtime)
  const counter = callByName(host, names, 'counter', { program, version, atMostOnce: 'required' })
  const found = await counter.call(add, 0)
  counter.close()
  await names.close()
  await store.close()
  await host.close()
  return found
}

type Move = (to: string) => Promise<void>

/** A node that could run the service, and does not: as soon as there is one. */
async function otherPlace(host: SocketHost, store: StoreClient): Promise<string> {
  for (;;) {
    const [service] = await listServices(store)
    const other = service?.candidates.find(one => one !== service.node)
    if (other !== undefined) return other
    await delay(host.runtime, 20)
  }
}

/** What a client sees, while the service moves to the other node and back. */
async function seen(host: SocketHost, address: string, port?: number, move?: Move): Promise<number[]> {
  const store = await connectStore(host, { address, ...(port === undefined ? {} : { port }) })
  const names = new Names(store, host.runtime)
  const client = callByName(host, names, 'counter', {
    program,
    version,
    atMostOnce: 'required',
    timeoutMs: HANG_MS,
  })
  const totals = [await client.call(add, 1)]
  for (let i = 0; i < 2; i++) {
    const to = await otherPlace(host, store)
    const moved = move === undefined ? moveService(store, 'counter', to) : move(to)
    for (let call = 0; call < 20; call++) totals.push(await client.call(add, 1))
    await moved
    totals.push(await client.call(add, 100))
  }
  client.close()
  await names.close()
  await store.close()
  return totals
}

const EXPECTED = [
  ...Array.from({ length: 21 }, (_, i) => i + 1),
  ...Array.from({ length: 21 }, (_, i) => i + 121),
  241,
]

describe('a service that is written once', () => {
  let state = NO_STATE
  beforeEach(() => {
    state = temporaryState()
  })
  afterEach(() => state.remove())

  it.skipIf(shim === null)(
    titleWithSkipReason("runs on the kernel's sockets", shim === null ? 'no native addon' : ''),
    async () => {
      const keeper = kernelHost({})
      const directory = join(state.path, 'store')
      const kept = await StoreServer.start(keeper, {
        name: 'keeper',
        directory,
        port: 17_379,
        disk: new HostDisk(shim!),
      })
      const at = { address: '127.0.0.1', port: 17_379 }
      const able = await Promise.all(
        ['a', 'b'].map(async node => {
          const host = kernelHost({})
          const store = await connectStore(host, at)
          const names = new Names(store, host.runtime, { addresses: () => [at.address] })
          const service = new HostedService({
            name: 'counter',
            node,
            module: module as unknown as ServiceModule,
            host,
            store,
            names,
          })
          return { host, names, store, service }
        }),
      )
      const caller = kernelHost({})
      expect(await seen(caller, at.address, at.port)).toEqual(EXPECTED)
      await caller.close()
      for (const { host, names, store, service } of able) {
        await service.close()
        await names.close()
        await store.close()
        await host.close()
      }
      await kept.close()
      await keeper.close()
    },
  )

  it.skipIf(shim === null)(
    titleWithSkipReason('runs within one process', shim === null ? 'no native addon' : ''),
    async () => {
      const lab = await InprocLab.start(parseLab('f', labOf(join(state.path, 'store')), { mode: 'inproc' }), {
        sockets: node => ({
          control: join(state.path, `${node}.sock`),
          ipc: join(state.path, `${node}.ipc`),
        }),
      })
      expect(await seen(lab.node('caller'), STORE)).toEqual(EXPECTED)
      expect(await lab.close()).toBe(true)
    },
  )

  it('runs in a simulation', async () => {
    const text = labOf('/store')
      .replace(/ethernet: true|switch: .*|addresses: \[[^\]]*\],?/g, '')
      .replace(/links: .*/, 'links: [{ segment: lan, members: [keeper, a, b, caller] }]')
    const topology = parseLab('f', `${text}\nexpect: [ignored]`, { mode: 'sim' })
    const lab = await startSimulation(topology, { log: () => {}, isSilent: true })
    const address = lab.lab.node('keeper').config.links[0]!.addresses[0]!.split('/')[0]!
    expect(await lab.world.until(seen(lab.lab.node('caller'), address))).toEqual(EXPECTED)
    await lab.end()
  })

  it('says where its module fails, begins when that was mended, and goes on if a later version fails', async () => {
    const file = join(state.path, 'service.mjs')
    const write = (date: number, ...lines: string[]): void => {
      writeFileSync(file, lines.join('\n'))
      utimesSync(file, date, date)
    }
    write(1, 'export function start() {', '  return null.services', '}')
    const text = `version: 1
name: mended
nodes:
  keeper: { services: { store: { directory: /store } } }
  a: { services: &able { names: { store: keeper }, programs: { one: ${file} } } }
  b: { services: *able }
links: [{ segment: lan, members: [keeper, a, b] }]
`
    const lab = await startSimulation(parseLab('f', text, { mode: 'sim' }), {
      log: () => {},
      isSilent: true,
    })
    const address = lab.lab.node('keeper').config.links[0]!.addresses[0]!.split('/')[0]!
    const store = await lab.world.until(connectStore(lab.lab.node('a'), { address }))
    const found = async () => (await lab.world.until(listServices(store)))[0]
    await lab.world.run(5_000)
    const trouble = expect.stringMatching(/service\.mjs:2: Cannot read properties of null/) as string
    expect(await found()).toMatchObject({ node: null, troubles: { a: trouble, b: trouble } })
    write(2, 'export const start = () => ({ services: [] })')
    /** Modules are loaded in real time. */
    const running = async (): Promise<string | null> => {
      for (let tries = 0; tries < 100; tries++) {
        const { node, troubles } = (await found())!
        if (node !== null && troubles[node] === undefined) return node
        await lab.world.run(1_000)
      }
      return null
    }
    const node = await running()
    expect(['a', 'b']).toContain(node)
    // It may only be starting there, and still read the file.
    await lab.world.until(moveService(store, 'one', node!))
    const other = node === 'a' ? 'b' : 'a'
    while ((await found())!.troubles[other] !== undefined) await lab.world.run(1_000)
    write(3, '', '', 'export const start = () => { throw new Error("too new") }')
    const moved = moveService(store, 'one', other)
    await expect(lab.world.until(moved)).rejects.toThrow(/one runs on .*service\.mjs:3: too new/)
    expect(await running()).toBe(node)
    // It ran there before, and is moved there again with a version that fails.
    write(4, 'export const start = () => ({ services: [] })')
    await lab.world.until(moveService(store, 'one', other))
    write(5, 'throw new Error("oops")')
    const again = moveService(store, 'one', node!)
    await expect(lab.world.until(again)).rejects.toThrow(
      `one runs on ${other}: the module file ${file}:1 does`,
    )
    expect(await running()).toBe(other)
    await lab.world.until(store.close())
    await lab.end()
  })

  it.skipIf(reason !== '')(
    titleWithSkipReason(
      'runs on our stack in namespaces, where a command moves it; lab down saves its state',
      reason,
    ),
    async () => {
      mkdirSync(join(state.path, 'data'))
      const up = (): Promise<unknown> =>
        bringUp(FEATURES, parseLab('f', labOf(join(state.path, 'data'))), {
          shim: shim!,
          state: state.path,
        })
      try {
        await up()
        const host = await attach(new LabDirectory('pnservice', state.path).sockets('caller').ipc)
        const env = { ...process.env, PUTNEXT_STATE_DIR: state.path }
        const move: Move = async to => {
          const { code, text } = await command(['service', 'move', 'counter', `pnservice/${to}`], env)
          expect([code, text]).toEqual([0, `counter runs on ${to}\n`])
        }
        expect(await seen(host, STORE, undefined, move)).toEqual(EXPECTED)
        await host.close()
        const before = await total(state.path)
        expect(before).toBeGreaterThan(0)
        expect(await command(['lab', 'down', 'pnservice'], env)).toMatchObject({ code: 0 })
        await up()
        expect(await total(state.path)).toBe(before)
      } finally {
        await pruneLabs(FEATURES, { shim: shim!, state: state.path, all: true })
      }
    },
  )
})
