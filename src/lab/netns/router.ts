/**
 * `routing: shortest` in namespaces. One process follows the lab's journal and changes the plan of the routes, so that
 * no command has to wait for the delay.
 *
 * It logs its errors to `fabric.router.log` in the lab's folder.
 */
import { existsSync, watch } from 'node:fs'
import { isRoutedAround } from '../file/events/outage.ts'
import { incarnationOf, incarnationState } from '../state/node-incarnation.ts'
import type { LabNode } from '../topology/topology.ts'
import { installRoutes } from './kernel-routes.ts'
import { currentOutage, installStackRoutes } from './lab-routes.ts'
import { outageNote, setOutage, withCurrentOutage } from './router-state.ts'
import type { RunningLab } from './running-lab.ts'

/** Interval of checks for crashed nodes, and of retries, in ms. */
const CHECK_MS = 500

export class NamespaceRouter {
  private readonly lab: RunningLab
  private readonly warn: (text: string) => void
  /** The delay that is running, and the id of the plan at its start. */
  private delay: { readonly timer: NodeJS.Timeout; readonly plan: string | undefined } | null = null
  /** By node: the id of the plan that it has, and for a stack the id of its incarnation then. */
  private readonly installedPlans = new Map<string, string>()
  private readonly busy = new Set<string>()
  private readonly failures = new Map<string, string>()

  constructor(lab: RunningLab, warn: (text: string) => void) {
    this.lab = lab
    this.warn = warn
    for (const { name, kind } of lab.topology.nodes)
      if (kind === 'linux') this.installedPlans.set(name, `${this.plan}`)
  }

  /** Runs until the lab's journal is gone. */
  start(): void {
    const { journal } = this.lab.directory
    const timer = setInterval(() => (existsSync(journal) ? this.check() : clearInterval(timer)), CHECK_MS)
    try {
      watch(journal, () => this.check()).unref()
    } catch (error) {
      // A user has only 128 inotify instances by default.
      this.warn(`faults are noticed up to ${CHECK_MS} ms late; raise fs.inotify.max_user_instances: ${error}`)
    }
    this.check()
  }

  private get plan(): string | undefined {
    return outageNote(this.lab.directory).read()?.id
  }

  private check(): void {
    const { lab, plan } = this
    const { topology, directory } = lab
    const [summary, outage] = [lab.summary(), currentOutage(lab)]
    // A `reset` has made a new plan, and the next fault gets its whole delay.
    if (this.delay !== null && this.delay.plan !== plan) {
      clearTimeout(this.delay.timer)
      this.delay = null
    }
    if (this.delay === null && !isRoutedAround(withCurrentOutage(topology, directory), outage))
      this.delay = { timer: setTimeout(() => this.reroute(), topology.routing!.delayMs).unref(), plan }
    for (const node of topology.nodes) {
      const { name, kind } = node
      if (kind === 'linux') void this.update(node, `${plan}`, () => installRoutes(lab, name))
      if (kind !== 'stack' || outage.dead.includes(name) || incarnationState(summary, name) !== 'running')
        continue
      void this.update(node, `${plan} ${incarnationOf(summary, name)!.id}`, () =>
        installStackRoutes(lab, node, true),
      )
    }
  }

  private reroute(): void {
    const isCurrent = this.delay?.plan === this.plan
    this.delay = null
    try {
      if (isCurrent) setOutage(this.lab.directory, currentOutage(this.lab))
    } catch (error) {
      // The state directory may be full. The next check tries again.
      this.report('the plan', error)
      return
    }
    this.check()
  }

  /** One node's failure must not hold up the others. */
  private async update({ name }: LabNode, wanted: string, install: () => unknown): Promise<void> {
    if (this.installedPlans.get(name) === wanted || this.busy.has(name)) return
    this.busy.add(name)
    try {
      await install()
      this.installedPlans.set(name, wanted)
    } catch (error) {
      this.report(name, error)
    } finally {
      this.busy.delete(name)
    }
  }

  /** A failure that repeats must not fill the log. */
  private report(subject: string, error: unknown): void {
    if (this.failures.get(subject) !== String(error)) this.warn(`${subject}: ${error}`)
    this.failures.set(subject, String(error))
  }
}
