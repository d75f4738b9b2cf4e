/// <reference types="node" preserve="true" />

import './with-plugins.ts'

export { EventLog, type NodeEvent } from '../node/base/event-log.ts'
export type { FailedModule, FailureChoice } from '../node/base/failed-module.ts'
export {
  controlSocketPath,
  defaultPortPath,
  type KernelHostName,
  kernelHostOf,
  knownNodes,
  PORT_SUFFIX,
  portPathBeside,
  programPortPath,
  removeStaleSockets,
  resolveNode,
  stateDirectory,
} from '../node/base/state-dir.ts'
export {
  checkNodeConfig,
  type DeviceLinkConfig,
  type EthernetLinkConfig,
  idleImpairKeys,
  type LinkConfig,
  type LocalFile,
  loadTraces,
  type NodeConfig,
  type NodeConfigInput,
  type OwnLinkConfig,
  parseNodeConfig,
  type RouteConfig,
  readConfigText,
  readNodeConfig,
  type TapLinkConfig,
  type TunLinkConfig,
  type WireLinkConfig,
  withTrace,
} from '../node/config/config.ts'
export { ConfigError, type ConfigProblem } from '../node/config/yaml-reader.ts'
export {
  type ClientPart,
  type ControlCall,
  ControlClient,
  type PeerName,
  type PlumbingView,
  type ProgramPort,
  type RemoteWatch,
  type UserEnvironment,
} from '../node/control/client.ts'
export type { ControlContext } from '../node/control/context.ts'
export { type ControlOptions, ControlPort, errorAnswer, readText, sendJson } from '../node/control/control.ts'
export { Wires } from '../node/links/wires.ts'
export { NodeLoop, type NodeLoopOptions, SPIN_US } from '../node/loop/loop.ts'
export type {
  AttachOptions,
  Datagram,
  DatagramEndpoint,
  DatagramOptions,
  EchoRequest,
  EchoResult,
  ListenOptions,
  Network,
  NetworkFactory,
  PartCounters,
  StreamListener,
  StreamOptions,
} from '../node/network/network.ts'
export {
  type CloseReport,
  type CreationListener,
  type LinkStatus,
  Node,
  type NodeOptions,
  type NodeStatus,
  VERSION,
} from '../node/node.ts'
export {
  configureModule,
  describePlumbing,
  describeStream,
  describeStreams,
  findStream,
  hasFramesBelow,
  type InstanceView,
  insertModule,
  instanceBelow,
  popModule,
  pushableModules,
  pushModule,
  type QueueView,
  removeModule,
  requestOf,
  type StreamView,
  UNNAMED_SHOWN_MAX,
} from '../node/plumbing/plumbing.ts'
export type { RunningService, ServiceContext } from '../node/services/declaration.ts'
export type { OwnService } from '../node/services/own/start.ts'
export type { Deviation, DeviationKind, LinkLateness, Verdict } from '../stack/base/verdict.ts'
export { makeStateDirectory, SOCKET_PATH_BYTES_MAX } from '../stack/host/socket-file.ts'
