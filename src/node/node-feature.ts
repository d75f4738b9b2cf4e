/**
 * All that a feature may do to a node. Each folder declares the hooks that it calls, and this file joins them.
 * Features take their turns at each hook in the order of their list.
 */

import type { ConfigHooks, NodeConfig } from './config/schema.ts'
import type { ControlHooks } from './control/control-hooks.ts'
import { type Feature, type Features, hooksOf } from './features.ts'
import type { ModuleHooks } from './modules/builtin-modules.ts'
import type { Node } from './node.ts'
import type { RunNode } from './process/incarnation.ts'
import type { SharingHooks } from './process/sharing.ts'
import type { ProcessorHooks } from './processors/program-tasks.ts'
import type { RunningHooks } from './running/hooks.ts'
import type { NodeSecurity } from './security.ts'
import type { DeclarationHooks } from './services/hooks.ts'
import type { AgentHooks, LifecycleHooks } from './steps.ts'

export interface NodeFeature
  extends Feature,
    DeclarationHooks,
    ConfigHooks,
    ModuleHooks,
    RunningHooks,
    ProcessorHooks,
    LifecycleHooks,
    ControlHooks,
    SharingHooks {
  /** The role of the feature `trust`. */
  readonly security?: NodeSecurity
  /** The role of the feature `centre`. */
  readonly agent?: NodeAgent
}

/** Environment variable that gives a node in a child process the process id of its supervisor. */
export const SUPERVISOR_VARIABLE = 'PUTNEXT_KEEPER'

/** Runs a node for a controller elsewhere, as the kubelet does: it supervises the process and applies configurations. */
export interface NodeAgent extends AgentHooks<Node> {
  /** Resolves to null, unless the agent's supervisor has started this `node run`. Then `text` replaces the file. */
  joinSupervisor(env: NodeJS.ProcessEnv): Promise<{ readonly text: string; readonly run: RunNode } | null>
  /** Loads the supervisor, which `node run` runs in place of a node that the agent manages. */
  loadSupervisor(): Promise<RunNode>
}

export const nodeHooks = (features: Features): readonly NodeFeature[] => hooksOf(features)

export const agentOf = (features: Features, config: NodeConfig): NodeAgent | undefined =>
  nodeHooks(features).find(({ agent }) => agent?.manages(config))?.agent
