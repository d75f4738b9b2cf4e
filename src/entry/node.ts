/// <reference types="node" preserve="true" />
/**
 * `putnext/node` starts a node from a configuration, and controls running nodes. `readNodeConfig` reads the
 * configuration from a node file, and `checkNodeConfig` takes an object with the same keys. See
 * docs/reference/node-config.md.
 */

export { EventLog, type NodeEvent } from '../node/base/event-log.ts'
export type { FailedModule, FailureChoice } from '../node/base/failed-module.ts'
export { programPortPath } from '../node/base/find-node.ts'
export type { ListeningPort } from '../node/base/listening-port.ts'
export { controlSocketPath, stateDirectory } from '../node/base/state-dir.ts'
export { VERSION } from '../node/base/version.ts'
export type {
  DeviceLinkConfig,
  EthernetLinkConfig,
  LinkConfig,
  LocalFile,
  OwnLinkConfig,
  RouteConfig,
  TapLinkConfig,
  TunLinkConfig,
  WireLinkConfig,
} from '../node/config/config.ts'
export { ConfigError, type ConfigProblem } from '../node/config/yaml-reader.ts'
export type {
  PlumbingView,
  ProgramPort,
  RemoteWatch,
  UserEnvironment,
} from '../node/control/client.ts'
export { type ControlOptions, ControlPort } from '../node/control/control.ts'
export { Wires } from '../node/links/wires.ts'
export { NodeLoop, type NodeLoopOptions } from '../node/loop/loop.ts'
export type {
  AttachOptions,
  Datagram,
  DatagramEndpoint,
  DatagramOptions,
  EchoRequest,
  EchoResult,
  ListenOptions,
  PartCounters,
  StreamListener,
  StreamOptions,
} from '../node/network/network.ts'
export type {
  CloseReport,
  LinkStatus,
} from '../node/node.ts'
export type { InstanceView, QueueView, StreamView } from '../node/plumbing/plumbing.ts'
export type { RunningService } from '../node/services/declaration.ts'
export type { Deviation, DeviationKind, LinkLateness, ProcessStall, Verdict } from '../stack/base/verdict.ts'
export { makeStateDirectory } from '../stack/host/socket-file.ts'
export { ControlClient } from './control-client.ts'
export { type CreationListener, Node } from './node-class.ts'
export { checkNodeConfig, parseNodeConfig, readNodeConfig } from './node-config.ts'
export type {
  Network,
  NetworkFactory,
  NodeConfig,
  NodeConfigInput,
  NodeOptions,
  NodeStatus,
  OwnService,
  OwnServiceContext,
  ServiceContext,
} from './node-types.ts'
