/** Pushes modules on the stacks of a running lab, and pops them. */

import { fileURLToPath } from 'node:url'
import * as v from 'valibot'
import { hasMisplacedPolicy } from '../../node/base/fault-policy.ts'
import { checkCallOptions, optional } from '../../node/config/call-options.ts'
import type { ControlClient } from '../../node/control/client.ts'
import { moduleName } from '../../node/control/module-changes.ts'
import { isEssential, isLabImpairment, isTrafficFault } from '../../node/plumbing/needed-modules.ts'
import type { InstanceView, StreamView } from '../../node/plumbing/plumbing.ts'
import { SELF_LINK } from '../../stack/base/address/hosts.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { FaultPolicy } from '../../stack/streams/module.ts'
import { wireLinkName, wiresAt, wiresOf } from '../file/inproc-wiring.ts'
import { UPLINK_OF_STACK, uplinkStack } from '../file/stack-uplink.ts'
import { findLink, isInOneProcess, type LabLink, linksOf, type Topology } from '../topology/topology.ts'
import type { LabHandle } from './lab-handle.ts'
import { stackOf } from './lab-nodes.ts'

/** The options of a lab's `pop`. */
export interface LabPopOptions {
  /**
   * A link of the lab, or a stream of the node as `putnext plumb NODE` names it. Default: each of the node's links, as
   * with the key `modules`, or `self` if it has none.
   */
  readonly link?: string | undefined
}

/** The options of a lab's `push`. */
export interface LabPushOptions extends LabPopOptions {
  /** The module's own options. They travel as JSON. */
  readonly options?: Readonly<Record<string, unknown>> | undefined
  /** What the node does if the module throws. Either way, the lab's verdict reports it. */
  readonly onFault?: FaultPolicy | undefined
}

const POP = optional({ link: v.string() })
const PUSH = optional({ link: v.string(), options: v.looseObject({}), onFault: v.string() })

/** In one process, a member of a segment has a stream for each other member. */
function streamsOn(topology: Topology, node: string, link: LabLink): string[] {
  if (!isInOneProcess(topology)) return link.ends.flatMap(end => (end.node === node ? end.interface : []))
  return wiresAt(wiresOf(topology), node).flatMap(wire =>
    wire.link === link ? wireLinkName(wire, node) : [],
  )
}

/** @param word - a link, an interface or a stream. Without it, the streams that get the node's `modules` */
function streamsOf({ topology }: LabHandle, node: string, word?: string): string[] {
  const own = linksOf(topology, node)
  if (word === undefined) {
    const links = own.filter(({ upper }) => upper === undefined)
    const hasUplink = !isInOneProcess(topology) && uplinkStack(topology)?.name === node
    const uplink = hasUplink ? [UPLINK_OF_STACK.link] : []
    if (own.length + uplink.length === 0) return [SELF_LINK]
    return [...links.flatMap(link => streamsOn(topology, node, link)), ...uplink]
  }
  const link = findLink(topology, `${node}:${word}`) ?? findLink(topology, word)
  return link !== undefined && own.includes(link) ? streamsOn(topology, node, link) : [word]
}

/** The module that a pop removes. A running capture, the lab's faults and the link's own modules stay. */
function topModule({ name, instances }: StreamView, hint?: string): InstanceView {
  const [top] = instances.filter(
    one => one.kind === 'module' && one.module !== 'capture' && !isTrafficFault(one),
  )
  if (top !== undefined && isLabImpairment(top))
    throw new StackError('ERR_PLUMBING', `${name} has no module but its impairment`, {
      hint: hint ?? "to remove that, use fault('clear LINK')",
    })
  if (top === undefined || isEssential(top))
    throw new StackError('ERR_PLUMBING', `${name} has no module to pop`, hint === undefined ? {} : { hint })
  return top
}

/** Removes the topmost module from each stream, after it has checked that they have the same. */
async function popFrom(control: ControlClient, names: readonly string[]): Promise<void> {
  const { streams } = await control.plumbing()
  const views = streams.filter(({ name }) => names.includes(name))
  const unknown = names.find(name => views.every(view => view.name !== name))
  // The node reports an unknown stream.
  if (unknown !== undefined) return void (await control.change({ op: 'pop', stream: unknown }))
  const hint = names.length > 1 ? 'to pop from one link, name it with the option "link"' : undefined
  const tops = views.map(view => ({ stream: view.name, top: topModule(view, hint) }))
  if (tops.some(({ top }) => top.module !== tops[0]!.top.module)) {
    const list = tops.map(({ stream, top }) => `${top.module} on ${stream}`).join(', ')
    throw new StackError('ERR_PLUMBING', `the topmost modules differ: ${list}`, { hint: hint! })
  }
  for (const { stream, top } of tops) await control.change({ op: 'remove', stream, module: top.label })
}

export async function pushModule(
  lab: LabHandle,
  node: string,
  module: string | URL,
  given: LabPushOptions = {},
): Promise<void> {
  checkCallOptions('push', PUSH, given)
  const { link, options, onFault } = given
  if (typeof module !== 'string' && !(module instanceof URL))
    throw new StackError('ERR_BAD_ARGUMENT', "push needs a module's name or file", {
      hint: "the node runs in another process, and loads the module itself: push(node, './my-module.ts')",
    })
  if (hasMisplacedPolicy(options))
    throw new StackError('ERR_BAD_ARGUMENT', 'onFault is no option of a module', {
      hint: 'write it beside "options"',
    })
  const control = stackOf(lab, node, 'push')
  const request = {
    op: 'push',
    module: await moduleName(module instanceof URL ? fileURLToPath(module) : module, control),
    ...(options && { options }),
    ...(onFault && { onFault }),
  } as const
  const pushed: string[] = []
  try {
    for (const stream of streamsOf(lab, node, link)) {
      await control.change({ ...request, stream })
      pushed.push(stream)
    }
  } catch (error) {
    if (pushed.length > 0) await popFrom(control, pushed).catch(() => {})
    throw error
  }
}

export async function popModule(lab: LabHandle, node: string, options: LabPopOptions = {}): Promise<void> {
  checkCallOptions('pop', POP, options)
  await popFrom(stackOf(lab, node, 'pop'), streamsOf(lab, node, options.link))
}
