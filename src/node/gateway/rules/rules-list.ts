/** The destinations that programs have called, as the rules that allow them. */

import { formatRule, hostToAllow, type RuleTarget } from './rules.ts'

export interface ListedDestination {
  readonly rule: string
  /** Number of flows; of questions for a lookup. */
  readonly count: number
}

const sorted = (counts: Iterable<[string, number]>): ListedDestination[] =>
  [...counts].map(([rule, count]) => ({ rule, count })).sort((a, b) => (a.rule < b.rule ? -1 : 1))

export class DestinationList {
  /** Number of entries left out because a table was full. */
  omitted = 0
  private readonly limit: number
  private readonly calls = new Map<string, number>()
  private readonly calledHosts = new Set<string>()
  private readonly lookups = new Map<string, number>()
  private readonly refusals = new Map<string, number>()
  /** Flows that the rules allowed and `connect` did not. */
  private readonly declined = new Map<string, number>()
  private readonly declinedHosts = new Set<string>()

  constructor(limit: number) {
    this.limit = limit
  }

  /** @returns the new count; 0 if the table is full */
  private count(table: Map<string, number>, key: string): number {
    const count = (table.get(key) ?? 0) + 1
    if (count > 1 || table.size < this.limit) return table.set(key, count).get(key)!
    this.omitted++
    return 0
  }

  hasName(name: string): boolean {
    return this.lookups.has(name) || this.refusals.has(name)
  }

  addLookup(name: string): void {
    this.count(this.lookups, name)
  }

  /** Whether a name was looked up, and has had no flow yet. */
  isUnused(name: string): boolean {
    return this.lookups.has(name) && !this.calledHosts.has(name)
  }

  /** @param target - with each name that the program may have called */
  addCall(target: RuleTarget): void {
    for (const host of new Set([...target.names, hostToAllow(target)]))
      if (this.count(this.calls, formatRule(host, target)) > 0) this.calledHosts.add(host)
  }

  addDeclined(host: string, flow: Pick<RuleTarget, 'protocol' | 'port'>): void {
    if (this.count(this.declined, formatRule(host, flow)) > 0) this.declinedHosts.add(host)
  }

  /** @returns whether it is the first refusal for want of this rule */
  addRefusal(rule: string): boolean {
    return this.count(this.refusals, rule) === 1
  }

  /** Flows that were let through, and as `NAME/dns` the names that were only looked up. */
  called(): ListedDestination[] {
    const unused = [...this.lookups].filter(([name]) => this.isUnused(name) && !this.declinedHosts.has(name))
    return sorted([...this.calls, ...unused.map(([name, count]): [string, number] => [`${name}/dns`, count])])
  }

  refused(): ListedDestination[] {
    return sorted(new Map([...this.declined, ...this.refusals]))
  }

  /** Rules under which the same run passes. */
  rules(): string[] {
    return this.called().map(({ rule }) => rule)
  }
}
