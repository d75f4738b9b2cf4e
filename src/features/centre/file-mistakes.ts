/** The centre's checks of a node's file before it is assigned: its mistakes, and the restarts that it needs. */

import { validNodeConfig } from '../../node/config/semantic-checks.ts'
import type { Features } from '../../node/features.ts'
import { findMistakes } from '../../node/process/file-mistakes.ts'
import { changedKeys, restartedServices } from './managed/live-keys.ts'

/** @returns the differing keys that a running node cannot apply; none if a file has mistakes */
export function restartKeysOf(features: Features, before: unknown, after: unknown): readonly string[] {
  const [old, next] = [validNodeConfig(features, before), validNodeConfig(features, after)]
  return old === null || next === null ? [] : changedKeys(features, old, next).restart
}

/** @returns the running services that a node restarts when it applies the change; none if a file has mistakes */
export function restartedServicesOf(features: Features, before: unknown, after: unknown): readonly string[] {
  const [old, next] = [validNodeConfig(features, before), validNodeConfig(features, after)]
  return old === null || next === null ? [] : restartedServices(features, old, next)
}

export const fileChecks = (features: Features) => ({
  mistakesOf: (file: unknown) => findMistakes(features, file).map(({ text }) => text),
  findMistakes: findMistakes.bind(null, features),
  restartKeysOf: restartKeysOf.bind(null, features),
  restartedServicesOf: restartedServicesOf.bind(null, features),
})
