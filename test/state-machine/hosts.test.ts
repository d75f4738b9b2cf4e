/** State machines under `trust`, and on the kernel's sockets. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, it, onTestFinished, vi } from 'vitest'
import { readWholeFile, replaceFile } from '../../src/distributed/base/whole-file.ts'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { Applier } from '../../src/distributed/state-machine/applier.ts'
import {
  connectStateMachine,
  loadStateMachine,
  saveStateMachine,
  startStateMachine,
} from '../../src/distributed/state-machine/index.ts'
import { MachineV1Client, MemberAction } from '../../src/distributed/state-machine/machine-types.ts'
import { RaftV1Client } from '../../src/distributed/store/raft/raft-types.ts'
import type { Node } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { delay } from '../../src/stack/base/delay.ts'
import { kernelHost } from '../../src/stack/kernel/host.ts'
import { routerConfig } from '../store/site.ts'
import { freePort } from '../support/free-port.ts'
import { TestAuthority } from '../support/trust.ts'
import { HANG_MS } from '../support/until.ts'
import { ledger } from './group.ts'

it('under trust, admitted users call, and only nodes and root do more', async () => {
  const world = new World()
  onTestFinished(async () => void (await world.end()))
  const ca = new TestAuthority(() => world.machine('n1').wallMs())
  const start = (number: number, holder: string, groups: string[] = []): Promise<Node> => {
    const [name, address] = [holder.replace(/^\w+:/, ''), `10.0.${number}.2`]
    const names = holder.startsWith('node:') ? [address] : []
    return world.start(
      checkNodeConfig({
        ...{ version: 1, from: 'anyone', name, arena: { size: '8MiB' }, control: false },
        links: [{ name: 'eth0', driver: 'wire', wire: `w${number}`, addresses: [`${address}/24`] }],
        routes: [{ to: '0.0.0.0/0', via: `10.0.${number}.1` }],
        trust: {
          ...ca.config(holder, { names, groups }),
          allow: { rpc: ['node:*', 'person:ann', 'person:boss'] },
        },
      }),
    )
  }
  const stranger = await world.start(routerConfig(5))
  const [n1, n2] = [await start(1, 'node:n1'), await start(2, 'node:n2')]
  const [ann, boss, eve] = [
    await start(3, 'person:ann'),
    await start(4, 'person:boss', ['root']),
    await start(5, 'person:eve'),
  ]
  const members = ['10.0.1.2', '10.0.2.2']
  for (const node of [n1, n2])
    await world.until(startStateMachine(node, ledger, { directory: '/data', members }))
  const client = await world.until(connectStateMachine(ann, ledger, { members }))
  expect(await world.until(client.add(1))).toBe(1)
  for (const node of [eve, stranger]) {
    const refused = connectStateMachine(node, ledger, { members }).catch(error => error)
    expect(await world.until(refused)).toMatchObject({ code: 'ERR_ACCESS' })
  }

  await world.run(1_000)
  const report = vi.spyOn(Applier.prototype, 'report').mockReturnValue(Uint8Array.of(1))
  onTestFinished(() => report.mockRestore())
  const answersTo = async (node: Node, way: object = {}) => {
    const rpc = await RpcClient.connect(node, { address: members[0]!, port: 7386, transport: 'tcp', ...way })
    const api = new MachineV1Client(rpc)
    const { cluster, self } = await api.members()
    return {
      raft: await new RaftV1Client(rpc).level().catch(error => error.code),
      digests: (await api.report({ cluster, member: self, index: 1 })).length > 0,
      change: await api.changeMembers({
        wish: MemberAction.TRANSFER_LEADERSHIP,
        name: 'n1',
        address: '',
        port: 0,
      }),
    }
  }
  expect(await world.until(answersTo(n2))).toEqual({ raft: 1, digests: true, change: '' })
  expect(await world.until(answersTo(boss))).toEqual({ raft: 'ERR_ACCESS', digests: false, change: '' })
  expect(await world.until(answersTo(ann))).toEqual({
    raft: 'ERR_ACCESS',
    digests: false,
    change: 'not-administrator',
  })

  // A member that relays a connection does not lend its certificate.
  const own = await world.until(RpcClient.connect(n1, { address: members[0]!, port: 7386, transport: 'tcp' }))
  const { cluster: group, self: member } = await world.until(new MachineV1Client(own).members())
  const throughN2 = { address: members[1], relayedTo: { address: members[0], group, member } }
  expect(await world.until(answersTo(ann, throughN2))).toEqual({
    raft: 'ERR_ACCESS',
    digests: false,
    change: 'not-administrator',
  })

  const backup = { address: members[0]!, file: '/backup' }
  report.mockRestore()
  await world.until(saveStateMachine(boss, ledger, backup))
  await world.until(replaceFile(ann.disk, '/copy', await world.until(readWholeFile(boss.disk, backup.file))))
  for (const act of [
    () => saveStateMachine(ann, ledger, backup),
    () => loadStateMachine(ann, ledger, { ...backup, file: '/copy', replace: true }),
  ])
    expect(await world.until(act().catch(error => error))).toMatchObject({ code: 'ERR_ACCESS' })
})

it("runs on the kernel's sockets, and goes on when its leader closes", { timeout: HANG_MS }, async () => {
  const folder = mkdtempSync(`${tmpdir()}/machine-`)
  onTestFinished(() => rmSync(folder, { recursive: true }))
  await using host = kernelHost({})
  const ports = [await freePort(), await freePort(), await freePort()]
  const members = ports.map(port => `127.0.0.1:${port}`)
  const start = (port: number) =>
    startStateMachine(host, ledger, { directory: `${folder}/${port}`, members, port })
  await expect(start(7386)).rejects.toMatchObject({ code: 'ERR_BAD_ARGUMENT' })
  await expect(connectStateMachine(host, ledger, { members: ['n1'] })).rejects.toThrow('resolves none')
  const [ref, unref] = [vi.spyOn(host.keepalive, 'ref'), vi.spyOn(host.keepalive, 'unref')]
  const connecting = connectStateMachine(host, ledger, { members, timeoutMs: HANG_MS })
  // Between two attempts no socket is open, and the program must not exit.
  await delay(host.runtime, 50)
  expect(ref.mock.calls.length).toBeGreaterThan(unref.mock.calls.length)
  await using first = await start(ports[0]!)
  await using _second = await start(ports[1]!)
  await using _third = await start(ports[2]!)
  await using client = await connecting
  expect(await client.add(1)).toBe(1)
  await first.close()
  expect(await client.add(2)).toBe(2)
  expect(await client.items()).toEqual([1, 2])
})
