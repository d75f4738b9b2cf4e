/** The modules that leave a link only by force. The node checks that, so it holds for commands, programs and the web UI. */
import { StackError } from '../../stack/base/errors.ts'
import type { InstanceView, StreamView } from './plumbing.ts'
import type { PlumbingRequest } from './requests.ts'

/** For each essential module, what breaks if it is removed from a link. */
const ESSENTIAL_MODULES: Readonly<Record<string, string>> = {
  ether: 'without it, IP cannot reach any host on the link, and connections over the link stall',
  bypass: 'the other end keeps sending large frames through it, and they get lost',
}

/** True for a module that a link cannot work without. */
export const isEssential = ({ module }: InstanceView): boolean => Object.hasOwn(ESSENTIAL_MODULES, module)

/** True for the instance of `impair` that makes the delay, loss or cut of a lab's link. */
export const isLabImpairment = ({ module, settings }: InstanceView): boolean =>
  module === 'impair' && (settings as { isOfLab?: boolean } | null)?.isOfLab === true

/** True for an instance of `impair` that makes a lab's fault for one port, or between two nodes. */
export const isTrafficFault = ({ module, settings }: InstanceView): boolean =>
  module === 'impair' && (settings as { only?: object } | null)?.only !== undefined

/** @throws StackError `ERR_PLUMBING` if the request would leave the link unusable, or pop a lab's impairment */
export function refuseBreakingChange(
  { name, instances }: StreamView,
  request: Extract<PlumbingRequest, { op: 'remove' | 'pop' }>,
): void {
  const leaving = instances.find(
    ({ kind, label }) => kind === 'module' && (request.op === 'pop' || label === request.module),
  )
  if (request.force || leaving === undefined) return
  if (request.op === 'pop' && isLabImpairment(leaving))
    throw new StackError('ERR_PLUMBING', `${name} has no module but its impairment`, {
      hint: 'to remove that, run: putnext lab fault clear LINK',
    })
  if (request.op === 'pop' && isTrafficFault(leaving))
    throw new StackError('ERR_PLUMBING', `the topmost module of ${name} is a fault of the lab`, {
      hint: 'remove your module by its name, or end the fault with: putnext lab fault reset',
    })
  if (isEssential(leaving))
    throw new StackError(
      'ERR_PLUMBING',
      `${name} needs ${leaving.label}: ${ESSENTIAL_MODULES[leaving.module]}`,
      {
        hint: `to remove it anyway, run: putnext plumb NODE remove ${name} ${leaving.label} --force`,
      },
    )
}
