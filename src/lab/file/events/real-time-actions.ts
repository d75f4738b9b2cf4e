/** The events that a lab in real time can play. A simulation plays all. */

import type { Features } from '../../../node/features.ts'
import type { LabMode } from '../../topology/mode.ts'
import type { LabAction } from '../../topology/topology.ts'
import { rulesOf } from './actions.ts'

const FAULTS = [
  'cut',
  'join',
  'impair',
  'clear',
  'partition',
  'heal',
  'reset-connections',
  'kill',
  'power-off',
  'stop',
  'start',
  'restart',
  'pause',
  'continue',
] as const

export type RealTimeFault = (typeof FAULTS)[number]

export const isMeasurement = (action: LabAction): boolean => ['ping', 'iperf', 'flows'].includes(action)

/** Returns true if a lab in real time accepts the action. The events of features need the nodes in their own process. */
export const canApply = (features: Features, action: LabAction, mode: LabMode): boolean =>
  FAULTS.some(fault => fault === action) ||
  action === 'reset' ||
  (mode !== 'netns' && rulesOf(features, action).load !== undefined)

export const canPlay = (features: Features, action: LabAction, mode: LabMode): boolean =>
  mode === 'sim' || isMeasurement(action) || action === 'stop-ping' || canApply(features, action, mode)
