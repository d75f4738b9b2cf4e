/** The players of a cluster's lab events. */
import { LabMembers } from './lab-members.ts'
import { LabWordCount } from './lab-wordcount.ts'

export const PLAYERS = [LabMembers, LabWordCount]
