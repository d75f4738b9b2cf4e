/** Makes and removes the objects of a lab that the kernel holds. */
import { type LongWork, stepThrough } from '../base/long-work.ts'
import { cableEnds, type KernelObject } from '../file/kernel-objects.ts'
import type { LabJournal } from '../state/journal.ts'
import { detectDuplicates, firstDevice, isOfHost, makeBridge, makePair, makePort } from './link-devices.ts'
import { makeOwnNamespace, type NamespaceSite, removeLink, removeNamespaces } from './namespaces.ts'

function makeKernelObject(site: NamespaceSite, journal: LabJournal, kernelObject: KernelObject): void {
  if (kernelObject.kind === 'namespace') makeOwnNamespace(site, journal, kernelObject)
  else if (kernelObject.kind === 'bridge') makeBridge(site, journal, kernelObject)
  else if (kernelObject.kind === 'port') makePort(site, journal, kernelObject)
  else makePair(site, journal, kernelObject)
  journal.write({ kind: 'made', piece: kernelObject })
}

/**
 * Makes objects of a lab, recording each in the journal before it is made. Yields between the steps, so that an
 * interrupt is noticed.
 * @throws StackError if the host refuses; the journal shows what was made until then
 */
export async function makeKernelObjects(
  site: NamespaceSite,
  journal: LabJournal,
  kernelObjects: readonly KernelObject[],
  work: LongWork,
): Promise<void> {
  await stepThrough(kernelObjects, 'namespaces and devices are made', work, kernelObject =>
    makeKernelObject(site, journal, kernelObject),
  )
  for (const end of kernelObjects.flatMap(cableEnds).filter(isOfHost)) detectDuplicates(site, end)
}

/** Removes an object, if it still exists. A namespace's processes must have ended first. */
export function removeKernelObject(site: NamespaceSite, kernelObject: KernelObject): void {
  if (kernelObject.kind === 'namespace') removeNamespaces(site, [kernelObject.name], kernelObject.name)
  else {
    const { namespace, name } =
      kernelObject.kind === 'pair' ? firstDevice(kernelObject.ends[0]!) : kernelObject
    removeLink(site, namespace, name)
  }
  for (const { devices } of cableEnds(kernelObject))
    if (devices) removeLink(site, devices.namespace, devices.tap)
}
