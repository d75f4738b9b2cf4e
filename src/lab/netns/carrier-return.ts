/** Waits until a link that has come up carries packets. The kernel prepares it in the background. */
import { setTimeout as delay } from 'node:timers/promises'
import { unless } from '../../node/base/attempt.ts'
import { getSysctl } from '../../stack/host/sysctl.ts'
import { devicesOf } from '../file/end-devices.ts'
import { portName } from '../file/kernel-objects.ts'
import { endsHere } from '../topology/placement.ts'
import { cablesOf } from '../topology/stacked-links.ts'
import { FABRIC, type LabLink, type LinkEnd } from '../topology/topology.ts'
import { setIfSupported } from './namespaces.ts'
import type { RunningLab } from './running-lab.ts'

/** Longest wait, and the pause between two polls, in ms. */
const [READY_MS, POLL_MS] = [5_000, 2]

/**
 * Linux checks a link's addresses for duplicates each time that it comes up, and IPv6 is dead for up to 2 s meanwhile.
 * @returns a function that turns the check on again
 */
function suspendDad(lab: RunningLab, end: LinkEnd): () => void {
  const [path, setting] = [lab.namespacePath(end.node), `net/ipv6/conf/${end.interface}/accept_dad`]
  const before = unless('ERR_NOT_FOUND', () => getSysctl(lab.site.shim, path, setting))
  if (before === undefined) return () => {}
  setIfSupported(lab.site, path, setting, 0)
  return () => void setIfSupported(lab.site, path, setting, Number(before))
}

/** A device that is down or has no carrier is not waited for: another fault, a user or another machine decides that. */
const isReady = (lab: RunningLab, node: string, name: string): boolean =>
  lab.links(node, control => {
    const device = control.find(name)
    if (!device?.up || device.noCarrier) return true
    if (!device.running) return false
    return (
      node === FABRIC || !control.allAddresses().some(one => one.link === device.index && one.isTentative)
    )
  })

function isEndReady(lab: RunningLab, link: LabLink, end: LinkEnd): boolean {
  const devices = devicesOf(lab.topology, link, end)
  const port = link.kind === 'segment' ? portName(lab.topology, link, end.node) : null
  const inFabric = [devices?.veth, port].flatMap(name => name ?? [])
  return (
    inFabric.every(name => isReady(lab, FABRIC, name)) &&
    (devices !== null || isReady(lab, end.node, end.interface))
  )
}

/** Calls `join`, which brings the link up, and resolves when its ends can send over IPv4 and IPv6. */
export async function withCarrier(lab: RunningLab, name: string, join: () => void): Promise<void> {
  const ends = cablesOf(lab.topology, lab.link(name)).flatMap(link =>
    endsHere(lab.topology, link).map(end => ({ link, end })),
  )
  const resumes = ends
    .filter(({ end }) => lab.node(end.node).kind === 'linux')
    .map(({ end }) => suspendDad(lab, end))
  try {
    join()
    const deadline = performance.now() + READY_MS
    for (const { link, end } of ends)
      while (!isEndReady(lab, link, end) && performance.now() < deadline) await delay(POLL_MS)
  } finally {
    for (const resume of resumes) resume()
  }
}
