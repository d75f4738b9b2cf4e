/** Builds a farm's configuration from a program's options, with the same defaults as node files. */
import type { FarmConfig } from './balanced-farm.ts'
import type { BackendConfig } from './farm.ts'

export interface FarmOptions extends Partial<Omit<FarmConfig, 'address' | 'ports' | 'backends'>> {
  readonly address: string
  readonly ports: readonly number[]
  /** Addresses, or objects with more settings. Without them, the backends come from {@link FarmConfig.service}. */
  readonly backends?: readonly (string | (Partial<BackendConfig> & { readonly address: string }))[]
}

export function makeFarm({ backends, ...options }: FarmOptions): FarmConfig {
  const { protocol = 'tcp' } = options
  const isByRequests = protocol === 'http' || protocol === 'rpc'
  return {
    protocol,
    mode: isByRequests ? 'requests' : 'nat',
    service: null,
    check: { kind: protocol === 'udp' ? 'none' : 'tcp' },
    checkMs: 500,
    slowStartMs: 10_000,
    answerMs: 60_000,
    idempotent: [],
    ...options,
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
