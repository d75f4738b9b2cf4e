/** Builds a farm's configuration from a program's options, with the same defaults as node files. */
import type { FarmConfig } from './balanced-farm.ts'
import type { BackendConfig } from './farm.ts'

/** The argument of {@link makeFarm}. Only the virtual address and its ports are required. */
export interface FarmOptions extends Partial<Omit<FarmConfig, 'address' | 'ports' | 'backends'>> {
  readonly address: string
  readonly ports: readonly number[]
  /** Addresses, or objects with more settings. Without them, the backends come from {@link FarmConfig.service}. */
  readonly backends?: readonly (string | (Partial<BackendConfig> & { readonly address: string }))[]
}

/**
 * Builds the configuration of a backend pool (a farm) for {@link BalancerService}. Omitted options get the same
 * defaults as in a node file.
 */
export function makeFarm({ backends, ...options }: FarmOptions): FarmConfig {
  const { protocol = 'tcp', checkMs = 500, slowStartMs = 10_000, answerMs = 60_000 } = options
  const isByRequests = protocol === 'http' || protocol === 'rpc'
  return {
    protocol,
    mode: isByRequests ? 'requests' : 'nat',
    service: null,
    check: { kind: protocol === 'udp' ? 'none' : 'tcp' },
    idempotent: [],
    ...options,
    checkMs,
    slowStartMs,
    answerMs,
    backends:
      backends?.map(each => ({
        port: 0,
        weight: 1,
        priority: 0,
        isLeaving: false,
        ...(typeof each === 'string' ? { address: each } : each),
      })) ?? null,
  }
}
