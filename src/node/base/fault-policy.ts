/** The values of `onFault`, as files, requests and command lines give them. */
import type { FaultPolicy } from '../../stack/streams/module.ts'

export const FAULT_POLICIES = ['remove', 'stop'] as const

export const isFaultPolicy = (value: unknown): value is FaultPolicy =>
  (FAULT_POLICIES as readonly unknown[]).includes(value)

/** True for options among which `onFault` stands by mistake. Many modules ignore options that they do not know. */
export const hasMisplacedPolicy = (options: unknown): boolean => isFaultPolicy(Object(options).onFault)
