/** The stored offer has no field for health: an unhealthy node offers no CPUs. Only this file relies on that. */
import type { ResourceOffer } from './jobs-types.ts'

export const asUnhealthy = <T extends Pick<ResourceOffer, 'cpus'>>(offer: T): T => ({ ...offer, cpus: 0 })

export const isHealthy = ({ cpus }: ResourceOffer): boolean => cpus > 0
