/** The players of the lecture's lab events. */
import { LabAttacks } from './lab-attacks.ts'
import { LabElections } from './lab-elections.ts'
import { LabFallacies } from './lab-fallacies.ts'

export const PLAYERS = [LabElections, LabFallacies, LabAttacks]
