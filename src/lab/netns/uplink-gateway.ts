/**
 * Starts the gateway of a lab's uplink (`uplink-process.ts`). It runs in the host's network and may not enter the lab's
 * user namespace, so the command opens the device and sends it over a Unix socket.
 * Beside a NAT uplink, the same program is only the lab's name server: no route leads through it.
 */
import { rmSync } from 'node:fs'
import { constants } from 'node:os'
import { resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { ControlClient } from '../../node/control/client.ts'
import { addressIn } from '../../stack/host/guest/subnets.ts'
import { orThrow } from '../../stack/host/host-error.ts'
import { netnsPath } from '../../stack/host/namespace.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import { openTun } from '../../stack/host/tun.ts'
import { UPLINK_DEVICE, UPLINK_OF_STACK, UPLINK_RESOLVER, UPLINK_SUBNET } from '../file/stack-uplink.ts'
import { spawnOnHost } from '../state/host-ports.ts'
import { LabJournal } from '../state/journal.ts'
import { isAlive, recordOf, signalProcess } from '../state/marks.ts'
import { subnetOf } from '../topology/addressing.ts'
import { FABRIC, type Topology } from '../topology/topology.ts'
import { HEALTH_TIMEOUT_MS } from './health.ts'
import { withLinkControl } from './namespaces.ts'
import { logTail } from './node-process.ts'
import type { RunningLab } from './running-lab.ts'
import { startFailure } from './start-failure.ts'

const NAME = `${FABRIC}.uplink`
const POLL_MS = 20
const { EAGAIN, EBADMSG } = constants.errno

export const hasGateway = ({ uplinkVia, uplinkResolves }: Topology): boolean =>
  uplinkVia === 'gateway' || uplinkResolves === true

export function gatewayState(lab: RunningLab): 'unused' | 'running' | 'dead' {
  if (!hasGateway(lab.topology)) return 'unused'
  const { gateway } = lab.summary()
  return gateway !== null && isAlive(gateway) ? 'running' : 'dead'
}

const controlPath = ({ directory }: RunningLab): string => resolve(directory.path, `${FABRIC}.gateway`)

/** Starts the gateway unless it runs, and gives it the routes into the lab. It relays to all other addresses. */
export async function updateGateway(lab: RunningLab, namespace: string, prefixes: string[]): Promise<void> {
  if (gatewayState(lab) === 'dead') await startGateway(lab, namespace)
  const routes = [...prefixes, subnetOf(UPLINK_OF_STACK.address)].map(to => ({ to, link: 'tun0' }))
  await new ControlClient(controlPath(lab), HEALTH_TIMEOUT_MS).json('POST', '/routes', {
    op: 'replace',
    routes,
  })
}

/** The device and its route end with the process. @throws StackError `ERR_HOST` with the end of its log */
async function startGateway(lab: RunningLab, namespace: string): Promise<void> {
  const { site, directory } = lab
  const { shim, mark } = site
  const path = resolve(directory.path, NAME)
  const { uplinkResolves, uplinkSubnet = UPLINK_SUBNET } = lab.topology
  const { device: name, subnet } = uplinkResolves
    ? UPLINK_RESOLVER
    : { device: UPLINK_DEVICE, subnet: uplinkSubnet }
  const held: number[] = []
  const hold = (fd: number): number => {
    held.push(orThrow(fd, "hand the uplink's device to its gateway"))
    return fd
  }
  const journal = new LabJournal(directory.journal)
  try {
    for (const stale of [path, controlPath(lab)]) rmSync(stale, { force: true })
    const listener = hold(shim.unixListen(path, 1))
    const args = [compiledFile('lab/uplink.js'), path, controlPath(lab), subnet]
    const gateway = recordOf(await spawnOnHost(mark, args, directory.log(NAME)))
    const end = performance.now() + HEALTH_TIMEOUT_MS
    const pollCall = async (call: () => number, isWanted: (result: number) => boolean): Promise<number> => {
      for (; gateway !== null && isAlive(gateway) && performance.now() < end; await delay(POLL_MS)) {
        const result = call()
        if (isWanted(result)) return result
      }
      const waitedMs = gateway !== null && isAlive(gateway) ? HEALTH_TIMEOUT_MS : null
      if (gateway !== null) signalProcess(gateway, 'SIGKILL')
      throw startFailure("the uplink's gateway", logTail(directory, NAME), waitedMs)
    }
    const accept = (): number => shim.unixAccept(listener)
    const socket = hold(await pollCall(accept, fd => fd !== -EAGAIN))
    journal.write({ kind: 'gateway', ...gateway! })
    const device = hold(openTun(shim, { name, namespace: netnsPath(namespace, site.directory) }).fd)
    withLinkControl(site, namespace, control => {
      control.set(name, { alias: mark, up: true })
      control.addAddress(name, `${addressIn(subnet, 2)}/30`)
      if (!uplinkResolves) control.addRoute({ to: '0.0.0.0/0', via: addressIn(subnet, 1), device: name })
    })
    shim.sendDescriptor(socket, device)
    // A byte without a descriptor reports that the gateway serves.
    const receive = (): number => shim.receiveDescriptor(socket)
    await pollCall(receive, result => result === -EBADMSG)
  } finally {
    journal.close()
    for (const fd of held) shim.fdClose(fd)
  }
}
