/** Computes each backend's share of a farm from its known state. A core without I/O; times are milliseconds. */

import type { PacketMember } from '../../../node/base/packet-balancer.ts'
import type { CheckResult } from './checks.ts'

/** A backend's health: `checking` until the first check result, then `well` (healthy) or `ill` (unhealthy). */
export type BackendHealth = 'checking' | 'well' | 'ill'

/** One backend of a pool, with its defaults filled in. */
export interface BackendConfig {
  readonly address: string
  /** Backend port; 0 for the port that the client asked for. */
  readonly port: number
  /** 0 for a spare, which serves when no other backend is healthy. */
  readonly weight: number
  /** Priority. Only the backends with the lowest number serve, as long as one of them is healthy. */
  readonly priority: number
  /** Whether the backend is draining: it finishes its current work and gets no new work. */
  readonly isLeaving: boolean
}

export interface Backend extends BackendConfig {
  readonly health: BackendHealth
  /** When the backend's slow start began; -1 if it has its full share. */
  readonly startedAt: number
  /** When the backend last became healthy again; -Infinity if it never had to recover. */
  readonly recoveredAt: number
  /** Number of consecutive checks that contradicted {@link health}. */
  readonly streak: number
  /** Whether the backend passed its last health check, but has failed to answer after that check. */
  readonly isSuspect: boolean
  /**
   * Whether a check timed out since the backend was last healthy. If so, once unhealthy, its connections count as lost.
   */
  readonly hasTimedOut: boolean
}

export interface HealthLimits {
  /** Consecutive failed checks after which a backend is unhealthy. */
  readonly fall: number
  /** Consecutive passed checks after which it is healthy again. */
  readonly rise: number
}

/** Fraction of its share that a backend starts with when others are already serving. */
const INITIAL_SHARE = 0.1
const SHARE_STEPS = 10

export const sameBackend = (
  a: Pick<BackendConfig, 'address' | 'port'>,
  b: Pick<BackendConfig, 'address' | 'port'>,
): boolean => a.address === b.address && a.port === b.port

/** Applies a changed backend list, keeping the state of the backends that remain. */
export function withConfigs(
  backends: readonly Backend[],
  configs: readonly BackendConfig[],
  isChecked: boolean,
): Backend[] {
  return configs.map(config => {
    const known = backends.find(each => sameBackend(each, config))
    if (known !== undefined) return { ...known, ...config }
    return {
      ...config,
      health: isChecked ? 'checking' : 'well',
      startedAt: -1,
      recoveredAt: Number.NEGATIVE_INFINITY,
      streak: 0,
      isSuspect: false,
      hasTimedOut: false,
    }
  })
}

/** Applies the result of a health check. @param usesSlowStart - whether to use slow start if it is healthy again */
export function applyCheckResult(
  backend: Backend,
  finding: CheckResult,
  now: number,
  { fall, rise }: HealthLimits,
  usesSlowStart: boolean,
): Backend {
  const { health } = backend
  const isHealthy = finding === 'well'
  const wasUnresponsive = finding === 'silent' || (backend.hasTimedOut && !(isHealthy && health === 'well'))
  if ((health === 'well') === isHealthy && health !== 'checking')
    return { ...backend, streak: 0, isSuspect: false, hasTimedOut: wasUnresponsive }
  const streak = backend.streak + 1
  const limit = health === 'checking' ? 1 : isHealthy ? rise : fall
  if (streak < limit) return { ...backend, streak, hasTimedOut: wasUnresponsive }
  return {
    ...backend,
    health: isHealthy ? 'well' : 'ill',
    startedAt: isHealthy && usesSlowStart ? now : -1,
    recoveredAt: health === 'ill' ? now : Number.NEGATIVE_INFINITY,
    streak: 0,
    isSuspect: false,
    hasTimedOut: wasUnresponsive && !isHealthy,
  }
}

const mayServe = ({ health, isLeaving }: Backend): boolean => health === 'well' && !isLeaving

/**
 * Whether enough other backends can carry the load while `beginner` starts slowly. Otherwise, when a whole farm
 * recovers, the first backend would get nearly all the load right after its own start.
 */
export const canOthersCarryLoad = (
  backends: readonly Backend[],
  beginner: Backend,
  now: number,
  slowStartMs: number,
): boolean => {
  const others = backends.filter(each => each !== beginner)
  const carrying = others.filter(
    each => mayServe(each) && each.startedAt < 0 && now - each.recoveredAt >= slowStartMs,
  )
  return others.length > 0 && 2 * carrying.length >= others.length
}

/**
 * Fraction of its share that a backend gets during slow start. It changes in steps, since each change needs a new
 * table.
 */
function slowStartShare(backend: Backend, now: number, slowStartMs: number): number {
  if (!mayServe(backend)) return 0
  const { startedAt } = backend
  if (startedAt < 0 || now - startedAt >= slowStartMs) return 1
  const step = Math.floor(((now - startedAt) / slowStartMs) * SHARE_STEPS) / SHARE_STEPS
  return Math.max(INITIAL_SHARE, step)
}

/** Whether any backend is in slow start. */
export const hasSlowStart = (backends: readonly Backend[], now: number, slowStartMs: number): boolean =>
  backends.some(
    backend => mayServe(backend) && backend.startedAt >= 0 && now - backend.startedAt < slowStartMs,
  )

/** Returns the backends that serve now: the best priority group with a healthy backend, or else the spares. */
export function activeMembers(
  backends: readonly Backend[],
  now: number,
  slowStartMs: number,
): PacketMember[] {
  const serving = backends.filter(mayServe)
  const regular = serving.filter(({ weight }) => weight > 0)
  const priority = Math.min(...regular.map(each => each.priority))
  const isSpareTime = regular.length === 0
  const isActive = (backend: Backend): boolean =>
    isSpareTime ? backend.weight === 0 : backend.weight > 0 && backend.priority === priority
  // If all backends seem unresponsive, keep using them: the fault is more likely ours.
  const someAreSure = serving.some(each => isActive(each) && !each.isSuspect)
  return backends.map(backend => {
    const isDoubted = backend.isSuspect && someAreSure
    return {
      address: backend.address,
      port: backend.port,
      weight: isActive(backend) ? backend.weight || 1 : 0,
      share: isDoubted ? 0 : slowStartShare(backend, now, slowStartMs),
      isDead: backend.health === 'ill' && backend.hasTimedOut,
      isDoubted,
    }
  })
}
