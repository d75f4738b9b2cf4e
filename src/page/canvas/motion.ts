import { computed } from '@preact/signals'
import { isRunning, now, selected } from '../state.ts'

/** True while the shown time passes. Traffic stands still in the past, and in a lab that is stopped or has ended. */
export const isMoving = computed(
  () => isRunning.value && selected.value === null && now.value?.abilities?.pace !== 0,
)
