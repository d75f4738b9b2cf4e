/** A server's check of its callers on a stack with `trust`: which rule applies to a call, and what the caller learns. */

import { StackError } from '../../../stack/base/errors.ts'
import { CallerGate } from '../../../stack/socket/caller-gate.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { gatedPort, gateOf, type Seal, type Trust, trustOf } from '../../../stack/transport/trust.ts'
import type { RpcServerOptions } from './settings.ts'

/** The rule of a server that has no name and belongs to no service. */
const DEFAULT_RULES: readonly string[] = ['rpc']

export class ServerAccess {
  readonly gate: CallerGate | undefined
  readonly isKnownKey: RpcServerOptions['isKnownKey']
  readonly onRefused: RpcServerOptions['onRefused']
  readonly relays: RpcServerOptions['relays']
  private readonly runtime: Runtime
  private readonly rule: RpcServerOptions['rule']
  private readonly service: string | null
  private readonly transport: string | undefined
  private cachedTrust: Trust | null = null
  /** The rules of each port at which the server listens. */
  private readonly ports = new Map<number, readonly string[]>()

  constructor(host: SocketHost, { rule, gate, isKnownKey, onRefused, relays }: RpcServerOptions) {
    const { runtime, service, transport } = host
    this.gate = gate === undefined || gate instanceof CallerGate ? gate : new CallerGate(host, gate)
    this.isKnownKey = isKnownKey
    this.onRefused = onRefused
    this.relays = relays
    this.service = service ?? null
    this.transport = transport
    this.runtime = runtime
    this.rule = rule
  }

  /** The stack's trust. A program may enable it after the server has started. */
  get trust(): Trust | null {
    return (this.cachedTrust ??= trustOf(this.runtime))
  }

  /**
   * @param seal - null for a call in plain text
   * @param port - as given to `listen`; -1 if the channel came another way
   * @returns null if the call may run
   */
  checkAccess(trust: Trust, seal: Seal | null, port: number, program: number): StackError | null {
    if (seal !== null && seal.refusal !== null) return seal.refusal
    const named = typeof this.rule === 'function' ? this.rule(program) : this.rule
    if (named !== undefined) return checkRule(trust, named, seal)
    const rules = this.rulesAt(port)
    for (let i = 0; i < rules.length; i++) {
      const refusal = checkRule(trust, rules[i]!, seal)
      if (refusal !== null) return refusal
    }
    return null
  }

  /** The rules for a port's callers, except those that a function chooses for single programs. */
  rulesOfListener(port: number): readonly string[] {
    return typeof this.rule === 'string' ? [this.rule] : this.rulesAt(port)
  }

  private rulesAt(port: number): readonly string[] {
    let rules = this.ports.get(port)
    if (rules === undefined) {
      const at = gatedPort(this.runtime, port, this.transport)
      const services = this.service === null ? (gateOf(this.runtime)?.servicesAt(at) ?? []) : [this.service]
      rules = services.length > 0 ? services : DEFAULT_RULES
      this.ports.set(port, rules)
    }
    return rules
  }
}

function checkRule(trust: Trust, rule: string, seal: Seal | null): StackError | null {
  const refusal = trust.refusalOf(rule, seal === null ? null : seal.peer)
  if (refusal === null || seal !== null) return refusal
  return new StackError('ERR_ACCESS', `the service ${rule} takes calls only over TLS`, {
    hint: `give the caller "trust" with the server's root (a program calls enableTrust); or add "anyone" to trust.allow.${rule} on the server`,
  })
}
