# The HTTP API. The messages are those of proto/syzygy/v1 in Protobuf's JSON mapping: output is
# lowerCamelCase, input may use either spelling, 64-bit numbers are strings, durations look like "1.5s", and default
# values are omitted.
# tests/transport checks this file against the routes and the proto. Keep it in block style, with two spaces per level.
openapi: "3.0.3"
info:
  title: Syzygy
  version: v1
  description: "Coordinates schema migrations across regions: waits for a quorum, elects one region to apply the plan, and reports the outcome to all. Names in paths are percent-encoded (a slash is %2F). Errors are application/problem+json with a stable reason. Unknown fields and query parameters are rejected."
  license:
    name: See the LICENSE file of the project
servers:
  - url: "http://127.0.0.1:7410"
security:
  - bearer: []
tags:
  - name: targets
    description: "Targets, their rounds, and their history."
  - name: barriers
    description: "Plain barriers: all callers are released when N have entered. There is no plan and no applier."
  - name: health
    description: "Health checks and monitoring."
  - name: dashboard
    description: "The web dashboard."
paths:
  /v1/targets:
    get:
      operationId: ListTargets
      tags: [targets]
      description: "Lists targets by name, in pages."
      parameters:
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/pageToken"
        - $ref: "#/components/parameters/pageSize"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ListTargetsResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}:
    get:
      operationId: GetTarget
      tags: [targets]
      description: "Returns one target. With revision and wait, blocks until the target has a higher revision or a different epoch, or the wait expires. For a wait longer than 25 s, the response is a chunked 200 that starts with white space every 25 s, so that proxies keep the connection open. Retry if it is truncated."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/revision"
        - $ref: "#/components/parameters/epoch"
        - $ref: "#/components/parameters/wait"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/GetTargetResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/watch:
    get:
      operationId: WatchTarget
      tags: [targets]
      description: "Streams a target's current state, then each change in order. Resumes from Last-Event-ID, or from epoch and revision. If events are no longer available or the reader is too slow, gap is set; the state is always complete."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/epoch"
        - $ref: "#/components/parameters/revision"
        - $ref: "#/components/parameters/lastEventId"
        - $ref: "#/components/parameters/heartbeats"
      responses:
        "200":
          description: Server-sent events. Their data is a WatchTargetResponse, and their id EPOCH-REVISION; a heartbeat has no id.
          content:
            text/event-stream:
              schema:
                $ref: "#/components/schemas/WatchTargetResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/watch:
    get:
      operationId: WatchTargets
      tags: [targets]
      description: "Streams a summary of every target that changes. To miss nothing, open the stream before listing the targets."
      parameters:
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/heartbeats"
      responses:
        "200":
          description: Server-sent events, whose data is a WatchTargetsResponse.
          content:
            text/event-stream:
              schema:
                $ref: "#/components/schemas/WatchTargetsResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/events:
    get:
      operationId: ListEvents
      tags: [targets]
      description: "Lists a target's events in pages, oldest first."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/pageSize"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ListEventsResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/join:
    post:
      operationId: Join
      tags: [targets]
      description: "Joins a round with a plan, or records a visit if nothing is pending. Idempotent by `request`. Returns the current state immediately; the caller then renews its lease and watches the target until the round ends."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/JoinRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/JoinResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/renew:
    post:
      operationId: Renew
      tags: [targets]
      description: "Renews the lease of one incarnation. Idempotent, so it has no request ID."
      parameters:
        - $ref: "#/components/parameters/target"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/RenewRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RenewResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/confirm:
    post:
      operationId: Confirm
      tags: [targets]
      description: "The elected applier reports the result of claiming the fence. It may start a step only after the verdict PROCEED."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ConfirmRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ConfirmResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/begin-step:
    post:
      operationId: BeginStep
      tags: [targets]
      description: "The applier asks before it starts a step that is not pre-deploy. If the release gate is closed, the round ends with the steps before it."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/BeginStepRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/BeginStepResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/progress:
    post:
      operationId: Progress
      tags: [targets]
      description: "The applier reports its current step. Informational only."
      parameters:
        - $ref: "#/components/parameters/target"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ProgressRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ProgressResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/report:
    post:
      operationId: Report
      tags: [targets]
      description: "The applier reports the result of its run."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ReportRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReportResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/leave:
    post:
      operationId: Leave
      tags: [targets]
      description: "Leaves a round (on Ctrl-C, SIGTERM or the caller's timeout), or acknowledges an outcome."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/LeaveRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/LeaveResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/sever:
    post:
      operationId: Sever
      tags: [targets]
      description: "Aborts a round: dissolves it if it is gathering, or asks its applier to stop. Audited."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/SeverRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/SeverResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/resolve:
    post:
      operationId: Resolve
      tags: [targets]
      description: "Resolves an INDETERMINATE round in two calls: BEGIN grants a token for claiming the fence, and FINISH records the outcome. Audited."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ResolveRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ResolveResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/set:
    post:
      operationId: SetTarget
      tags: [targets]
      description: "Sets or clears the pin (quorum or roster), excuses parties, rebinds a target to another database, or archives it. Audited."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/SetTargetRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/SetTargetResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/vote:
    post:
      operationId: Vote
      tags: [targets]
      description: "Votes for an existing plan by its hash, without a waiting process, or withdraws the party's vote."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/VoteRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VoteResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/presences:
    post:
      operationId: Attend
      tags: [targets]
      description: "Reports that an application instance is running or has stopped. Idempotent; repeat it within renewAfter. If a known party's report is rejected, for example for an invalid token, the release gate stays closed for at least one presence lease."
      parameters:
        - $ref: "#/components/parameters/target"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/AttendRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/AttendResponse"
        default:
          $ref: "#/components/responses/Problem"
    get:
      operationId: ListPresences
      tags: [targets]
      description: "Lists running and silent instances, in pages."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/afterInstance"
        - $ref: "#/components/parameters/pageSize"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ListPresencesResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/gate:
    post:
      operationId: SetGate
      tags: [targets]
      description: "Changes a target's release gate or corrects its presence records. Audited."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/SetGateRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/SetGateResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/check-release:
    post:
      operationId: CheckRelease
      tags: [targets]
      description: "Checks whether a release, given by name or by its migrations, can run on the target's current schema. Changes nothing unless `record` is set. Idempotent, so it has no request ID."
      parameters:
        - $ref: "#/components/parameters/target"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/CheckReleaseRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/CheckReleaseResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/activity:
    post:
      operationId: ReportActivity
      tags: [targets]
      description: "Reports backfills, or a migration that --unused-for holds. Only displayed. Idempotent; a process that works or waits repeats it at least every 30 s."
      parameters:
        - $ref: "#/components/parameters/target"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ReportActivityRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ReportActivityResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/activity:
    get:
      operationId: ListActivity
      tags: [targets]
      description: "Lists the targets that have backfills or holds, by name and in pages. A report to another daemon can take a few seconds to appear."
      parameters:
        - $ref: "#/components/parameters/onlyTarget"
        - $ref: "#/components/parameters/pageToken"
        - $ref: "#/components/parameters/pageSize"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ListActivityResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/barriers/{namespace}/enter:
    post:
      operationId: Enter
      tags: [barriers]
      description: "Enters the barrier. Returns immediately or, with `wait`, when the barrier opens or is severed, or the wait expires."
      parameters:
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/wait"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/EnterRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/BarrierResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/barriers/{namespace}/await:
    post:
      operationId: Await
      tags: [barriers]
      description: "Returns the state of the generation that the caller entered, and renews its lease. `wait` works as in Enter."
      parameters:
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/wait"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/AwaitRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/BarrierResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/barriers/{namespace}/sever:
    post:
      operationId: SeverBarrier
      tags: [barriers]
      description: "Aborts the current generation for all parties, including those that have not entered yet."
      parameters:
        - $ref: "#/components/parameters/namespace"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/SeverBarrierRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/BarrierResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/barriers/{namespace}/leave:
    post:
      operationId: LeaveBarrier
      tags: [barriers]
      description: "Withdraws an entry immediately, instead of when its lease expires. Has no effect if the generation has ended or the incarnation is unknown."
      parameters:
        - $ref: "#/components/parameters/namespace"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/LeaveBarrierRequest"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/BarrierResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/barriers:
    get:
      operationId: ListBarriers
      tags: [barriers]
      description: "Lists the barriers that have waiters or ended recently."
      parameters:
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/pageToken"
        - $ref: "#/components/parameters/pageSize"
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ListBarriersResponse"
        default:
          $ref: "#/components/responses/Problem"
  /livez:
    get:
      operationId: Live
      tags: [health]
      description: "Liveness: the process is running. It also answers while the daemon reads its store at the start."
      security: []
      responses:
        "200":
          description: Success.
          content:
            text/plain:
              schema:
                type: string
        default:
          $ref: "#/components/responses/Problem"
  /readyz:
    get:
      operationId: Ready
      tags: [health]
      description: "Readiness: the store is available and the engine is running. Otherwise 503 with the reason."
      security: []
      responses:
        "200":
          description: Success.
          content:
            text/plain:
              schema:
                type: string
        default:
          $ref: "#/components/responses/Problem"
  /metrics:
    get:
      operationId: Metrics
      tags: [health]
      description: "Prometheus metrics, listed in docs/metrics.md."
      responses:
        "200":
          description: Success.
          content:
            text/plain:
              schema:
                type: string
        default:
          $ref: "#/components/responses/Problem"
  /openapi.yaml:
    get:
      operationId: OpenApi
      tags: [health]
      description: "This document."
      responses:
        "200":
          description: Success.
          content:
            application/yaml:
              schema:
                type: string
        default:
          $ref: "#/components/responses/Problem"
  /:
    get:
      operationId: Dashboard
      tags: [dashboard]
      description: "The dashboard."
      security: []
      responses:
        "200":
          description: Success.
          content:
            text/html:
              schema:
                type: string
        default:
          $ref: "#/components/responses/Problem"
  /dashboard.js:
    get:
      operationId: DashboardScript
      tags: [dashboard]
      description: "The dashboard's script."
      security: []
      responses:
        "200":
          description: Success.
          content:
            text/javascript:
              schema:
                type: string
        default:
          $ref: "#/components/responses/Problem"
  /dashboard.css:
    get:
      operationId: DashboardStyle
      tags: [dashboard]
      description: "The dashboard's style sheet."
      security: []
      responses:
        "200":
          description: Success.
          content:
            text/css:
              schema:
                type: string
        default:
          $ref: "#/components/responses/Problem"
components:
  securitySchemes:
    bearer:
      type: http
      scheme: bearer
      description: "Required only if the daemon has a token file."
  parameters:
    target:
      in: path
      name: target
      required: true
      description: "The target's name, percent-encoded."
      schema:
        type: string
    namespace:
      in: path
      name: namespace
      required: true
      description: "The barrier's name, percent-encoded."
      schema:
        type: string
    prefix:
      in: query
      name: prefix
      description: "Only names that begin with this."
      schema:
        type: string
    heartbeats:
      in: query
      name: heartbeats
      description: "Also send a Heartbeat at once, and then every second."
      schema:
        type: boolean
    onlyTarget:
      in: query
      name: target
      description: "Only this target."
      schema:
        type: string
    pageToken:
      in: query
      name: pageToken
      description: "The nextPageToken of the previous page."
      schema:
        type: string
    pageSize:
      in: query
      name: pageSize
      description: "0 or absent: 100; at most 1,000."
      schema:
        type: integer
        minimum: 0
    revision:
      in: query
      name: revision
      description: "The revision last seen."
      schema:
        type: integer
        minimum: 0
    epoch:
      in: query
      name: epoch
      description: "The epoch last seen. If it differs from the current one, the call returns immediately."
      schema:
        type: string
    wait:
      in: query
      name: wait
      description: "How long to wait: 30s, 500ms, 2m; at most 10m."
      schema:
        type: string
    after:
      in: query
      name: after
      description: "Only events with a higher revision."
      schema:
        type: integer
        minimum: 0
    afterInstance:
      in: query
      name: afterInstance
      description: "Start the page after this instance."
      schema:
        type: string
    lastEventId:
      in: header
      name: Last-Event-ID
      description: "EPOCH-REVISION, as last received."
      schema:
        type: string
    idempotencyKey:
      in: header
      name: Idempotency-Key
      description: "Used as the request ID {incarnation: KEY, sequence: 1} if the body has none."
      schema:
        type: string
  responses:
    Problem:
      description: "An error."
      headers:
        Retry-After:
          description: "Seconds to wait; sent if a retry can succeed."
          schema:
            type: integer
      content:
        application/problem+json:
          schema:
            $ref: "#/components/schemas/Problem"
  schemas:
    Problem:
      type: object
      description: "RFC 9457."
      properties:
        type:
          type: string
          description: "urn:syzygy:error:REASON"
        title:
          type: string
          description: "The HTTP reason phrase."
        status:
          type: integer
          description: "The HTTP status."
        detail:
          type: string
          description: "Human-readable description and advice."
        reason:
          type: string
          description: "A stable, machine-readable code in UPPER_SNAKE_CASE."
        metadata:
          type: object
          description: "Details that depend on the reason."
          additionalProperties:
            type: string
    Duration:
      type: string
      description: "Seconds with the suffix s, such as 1.5s."
      pattern: "^-?[0-9]+(\\.[0-9]{1,9})?s$"
    Direction:
      type: string
      description: "DIRECTION_UNSPECIFIED: treated as UP."
      enum:
        - DIRECTION_UNSPECIFIED
        - DIRECTION_UP
        - DIRECTION_DOWN
    Stage:
      type: string
      description: "STAGE_UNSPECIFIED: in a plan: treated as ALL; in a step: rejected. STAGE_ALL: plans only. STAGE_UNKNOWN: steps in a plan of stage ALL only: the stage is not declared and cannot be inferred."
      enum:
        - STAGE_UNSPECIFIED
        - STAGE_PRE_DEPLOY
        - STAGE_POST_DEPLOY
        - STAGE_ALL
        - STAGE_UNKNOWN
    RoundState:
      type: string
      enum:
        - ROUND_STATE_UNSPECIFIED
        - ROUND_STATE_GATHERING
        - ROUND_STATE_ELECTED
        - ROUND_STATE_APPLYING
        - ROUND_STATE_RECOVERING
        - ROUND_STATE_SUCCEEDED
        - ROUND_STATE_FAILED
        - ROUND_STATE_INDETERMINATE
        - ROUND_STATE_EXPIRED
        - ROUND_STATE_DISSOLVED
        - ROUND_STATE_SUPERSEDED
    RequestId:
      type: object
      description: "Identifies a mutating request. Repeating a request with the same ID and body has no further effect."
      properties:
        incarnation:
          type: string
          description: "random, one per process; 1 to 200 bytes"
        sequence:
          type: string
          pattern: "^[0-9]+$"
          description: "starts at 1 and increases; at most one request in flight"
    Step:
      type: object
      properties:
        id:
          type: string
        direction:
          $ref: "#/components/schemas/Direction"
        stage:
          $ref: "#/components/schemas/Stage"
        content:
          type: string
          description: "SHA-256 of that direction's text without BOM and CR: 64 lower-case hexadecimal digits"
        atomic:
          type: boolean
        name:
          type: string
          description: "display name, such as \"0042_add_email\"; not hashed. Absent: only the ID is known"
        summary:
          type: string
          description: "in a join: what the step does, such as \"drop users.fax\"; at most 200 bytes, not hashed"
    Plan:
      type: object
      description: "Canonical encoding and hash: src/shared/base/plan.h. An opaque plan has one step."
      properties:
        stage:
          $ref: "#/components/schemas/Stage"
        opaque:
          type: boolean
        retryWhenApplierLost:
          type: boolean
          description: "another applier may rerun an opaque plan once the lost applier's sessions have ended"
        steps:
          type: array
          items:
            $ref: "#/components/schemas/Step"
    Quorum:
      type: object
      description: "Set exactly one field. A roster implies the number of parties."
      properties:
        parties:
          type: integer
          minimum: 0
        roster:
          type: array
          items:
            type: string
    Binding:
      type: object
      description: "The identity of the target database. All fields empty: the caller has no database."
      properties:
        mintedId:
          type: string
          description: "generated once and stored in this application's fence row"
        systemId:
          type: string
          description: "the server's system identifier"
        database:
          type: string
        application:
          type: string
          description: "empty: \"default\""
    TargetOutcome:
      type: object
      description: "An outcome recorded in the target database."
      properties:
        roundId:
          type: string
        token:
          type: string
          pattern: "^[0-9]+$"
        state:
          description: "a run only ever records SUCCEEDED"
          allOf:
            - $ref: "#/components/schemas/RoundState"
    ListedStep:
      type: object
      description: "A migration in a directory or in a history."
      properties:
        id:
          type: string
        checksum:
          type: string
          description: "The first 16 or more digits of the checksum of its up text. Empty: unknown, which matches any checksum."
        stage:
          description: "optional"
          allOf:
            - $ref: "#/components/schemas/Stage"
        summary:
          type: string
          description: "in the manifest of a join: what a deferred migration does, as in Step"
    Manifest:
      type: object
      description: "The whole migration directory of a release, whatever stage or last migration was requested."
      properties:
        steps:
          type: array
          description: "at most 10,000"
          items:
            $ref: "#/components/schemas/ListedStep"
        floor:
          type: string
          description: "the release also contains every migration up to this ID that it does not list"
    AppliedSteps:
      type: object
      description: "Every migration that is applied in the target database."
      properties:
        steps:
          type: array
          description: "at most 10,000"
          items:
            $ref: "#/components/schemas/ListedStep"
    Snapshot:
      type: object
      description: "The state that the caller read from the target database, in the same snapshot as the pending steps."
      properties:
        token:
          type: string
          pattern: "^[0-9]+$"
          description: "the token in the fence row"
        lastOutcome:
          description: "the newest, if any"
          allOf:
            - $ref: "#/components/schemas/TargetOutcome"
        recent:
          type: array
          description: "the newest steps in the history, at most 256"
          items:
            $ref: "#/components/schemas/Step"
        lastStep:
          type: string
          description: "the highest applied ID, for display"
        standing:
          type: array
          description: "IDs of the newest applied migrations, newest last, at most 256"
          items:
            type: string
        standingAll:
          type: boolean
          description: "`standing` lists every applied migration"
        applied:
          description: "absent: the client does not list them"
          allOf:
            - $ref: "#/components/schemas/AppliedSteps"
    Outcome:
      type: object
      properties:
        state:
          $ref: "#/components/schemas/RoundState"
        message:
          type: string
          description: "human-readable description and advice"
        failedStep:
          type: string
        exitCode:
          type: integer
          description: "exit code of a wrapped tool, if it exited by itself"
        stepsDone:
          type: integer
          minimum: 0
        applierParty:
          type: string
        token:
          type: string
          pattern: "^[0-9]+$"
        inTarget:
          type: boolean
          description: "recorded in the target database's outcome table"
        at:
          type: string
          format: date-time
        revision:
          type: string
          pattern: "^[0-9]+$"
          description: "the value to pass as LeaveRequest.acknowledge"
        took:
          $ref: "#/components/schemas/Duration"
    Member:
      type: object
      properties:
        party:
          type: string
        incarnation:
          type: string
        host:
          type: string
        clientVersion:
          type: string
        release:
          type: string
        standing:
          $ref: "#/components/schemas/Member.Standing"
        mayApply:
          type: boolean
        joinedAt:
          type: string
          format: date-time
        leaseLeft:
          $ref: "#/components/schemas/Duration"
        absent:
          type: boolean
          description: "no process is waiting; only the party's vote counts"
        voteUntil:
          type: string
          format: date-time
          description: "absent: it did not vote"
        reason:
          type: string
          description: "the reason given with the vote"
        lent:
          type: boolean
          description: "the party voted for another plan, with a release that contains these steps"
    Member.Standing:
      type: string
      description: "STANDING_COUNTED: counts towards the quorum. STANDING_REPLACED: replaced by a newer incarnation of its party. STANDING_SURPLUS: not on the roster. STANDING_LAPSED: its lease or deadline has expired."
      enum:
        - STANDING_UNSPECIFIED
        - STANDING_COUNTED
        - STANDING_REPLACED
        - STANDING_SURPLUS
        - STANDING_EXCUSED
        - STANDING_LAPSED
        - STANDING_LEFT
    Applier:
      type: object
      properties:
        party:
          type: string
        incarnation:
          type: string
        host:
          type: string
        token:
          type: string
          pattern: "^[0-9]+$"
        fenced:
          type: boolean
          description: "meaningful only if `claimed`"
        settling:
          type: boolean
          description: "elected only to determine the outcome; applies nothing"
        claimed:
          type: boolean
        fromStep:
          type: integer
          minimum: 0
          description: "index of the first step it applies"
        leaseLeft:
          $ref: "#/components/schemas/Duration"
    CodedMessage:
      type: object
      description: "A request's note, reason or message as data, from which the daemon writes the text that it stores. Ignored when detecting repeated requests."
      properties:
        code:
          type: string
          description: "such as STATEMENT_FAILED. An unknown code is shown as it is, with its arguments"
        arguments:
          type: object
          additionalProperties:
            type: string
          description: "such as file, line, error and sql_state. The daemon removes row data from each, and drops those that it does not know"
    StepProgress:
      type: object
      properties:
        stepIndex:
          type: integer
          minimum: 0
          description: "zero-based index in the plan"
        stepCount:
          type: integer
          minimum: 0
        stepId:
          type: string
        note:
          type: string
          description: "e.g. \"statement 3 of 7\", \"waiting for a lock, attempt 2\", \"blocked by the old applier (pid 4711)\""
        at:
          type: string
          format: date-time
        kind:
          $ref: "#/components/schemas/StepProgress.Kind"
        blocker:
          $ref: "#/components/schemas/Lock"
        attempt:
          type: integer
          minimum: 0
          description: "attempts that have timed out; 0: the lock has not been requested yet"
        retryIn:
          $ref: "#/components/schemas/Duration"
        waited:
          $ref: "#/components/schemas/Duration"
        codedNote:
          $ref: "#/components/schemas/CodedMessage"
    StepProgress.Kind:
      type: string
      description: "If set, note is only displayed. blocker, attempt, retryIn and waited belong to KIND_LOCK_WAIT."
      enum:
        - KIND_UNSPECIFIED
        - KIND_RUNNING
        - KIND_LOCK_WAIT
        - KIND_NOTICE
        - KIND_RECONNECTING
    Divergence:
      type: object
      properties:
        otherRoundId:
          type: string
        otherParties:
          type: array
          items:
            type: string
        firstDifference:
          type: string
          description: "describes the first step, or the stage, in which the plans differ"
    Round:
      type: object
      properties:
        id:
          type: string
        generation:
          type: string
          pattern: "^[0-9]+$"
        planHash:
          type: string
        plan:
          $ref: "#/components/schemas/Plan"
        state:
          $ref: "#/components/schemas/RoundState"
        quorum:
          description: "effective: after pin and excuses"
          allOf:
            - $ref: "#/components/schemas/Quorum"
        members:
          type: array
          items:
            $ref: "#/components/schemas/Member"
        present:
          type: integer
          minimum: 0
          description: "number of parties currently counted"
        missing:
          type: array
          description: "roster parties that are not present"
          items:
            type: string
        applier:
          $ref: "#/components/schemas/Applier"
        progress:
          $ref: "#/components/schemas/StepProgress"
        outcome:
          description: "in a final state, and in INDETERMINATE"
          allOf:
            - $ref: "#/components/schemas/Outcome"
        severReason:
          type: string
          description: "set once severed"
        diverged:
          type: array
          items:
            $ref: "#/components/schemas/Divergence"
        openedAt:
          type: string
          format: date-time
        electedAt:
          type: string
          format: date-time
        endedAt:
          type: string
          format: date-time
        waitsFor:
          type: string
          description: "why a round with a full quorum has not started, for display"
        recovery:
          type: boolean
          description: "the round has been APPLYING once"
        cause:
          $ref: "#/components/schemas/Cause"
        gate:
          allOf:
            - $ref: "#/components/schemas/Gate"
          description: "absent: the release gate does not apply to this round"
        prefix:
          type: integer
          minimum: 0
          description: "Set on a SUPERSEDED round: this many of its first steps can be applied now. A client that accepts prefixes joins again with only those."
        votedSteps:
          type: integer
          minimum: 0
          description: "of a gathering round: how many of its first steps have their quorum"
    Gate:
      type: object
      description: "The state of the release gate for a round with a step that breaks old code."
      properties:
        mode:
          $ref: "#/components/schemas/GateMode"
        shut:
          type: boolean
          description: "the gate is closed and holds the round"
        text:
          type: string
          description: "why it is closed, or would be in mode ENFORCE; empty: it is open"
        tolerates:
          type: array
          description: "the releases that its parties named and that the step does not break"
          items:
            type: string
        holds:
          type: array
          description: "running instances of other releases"
          items:
            $ref: "#/components/schemas/Running"
        blind:
          type: array
          description: "parties that name a release but whose instances have never reported"
          items:
            type: string
        opensAt:
          type: string
          format: date-time
          description: "when the hold (--hold) ends, unless an old instance reports again"
        openedBy:
          type: string
          description: "the actor and reason of the override that covers the step"
        unconfirmed:
          type: boolean
          description: "a party is unattended and no earlier release has reported; see SetGateRequest.confirm_unreported"
        step:
          type: string
          description: "the step that the other fields describe: the first that the gate holds"
        rejected:
          type: array
          description: "parties whose sidecar reports the daemon is refusing"
          items:
            type: string
        paused:
          type: boolean
        onHold:
          type: boolean
          description: "the step only waits for opens_at, and needs no action"
        yield:
          type: boolean
          description: "the gate has closed for the step that is running: stop it where that loses nothing, and call BeginStep again"
        suspended:
          type: array
          items:
            type: string
          description: "parties whose vote does not count, because the release that ran there last lacks the step"
        holdRestartedBy:
          allOf:
            - $ref: "#/components/schemas/StoppedRelease"
          description: "absent: no hold is running, or it started when the quorum became complete"
    StoppedRelease:
      type: object
      description: "The last instance of a release that has stopped."
      properties:
        party:
          type: string
          description: "empty: unknown"
        release:
          type: string
        at:
          type: string
          format: date-time
        wasSilent:
          type: boolean
          description: "`at` is when a silent instance was confirmed to have stopped, or expired"
    GateMode:
      type: string
      description: "GATE_MODE_UNSPECIFIED: in a request: no change. GATE_MODE_ENFORCE: the default; open where no presence was ever reported. GATE_MODE_WARN: reports what would block the round, but does not block it."
      enum:
        - GATE_MODE_UNSPECIFIED
        - GATE_MODE_ENFORCE
        - GATE_MODE_WARN
        - GATE_MODE_OFF
    Compatibility:
      type: object
      description: "Whether a release can run on the target's current schema."
      properties:
        kind:
          $ref: "#/components/schemas/Compatibility.Kind"
        step:
          type: string
          description: "with KIND_COMPATIBLE: a step that the release lacks, and that no statement can notice; empty: none"
        text:
          type: string
          description: "one sentence, for people"
        unfinished:
          type: boolean
          description: "`step` belongs to a round that has not ended, and is not known to be applied"
        release:
          type: string
          description: "for KIND_LACKS_APPLIED: a name under which the daemon knows the release; empty: none"
    Compatibility.Kind:
      type: string
      description: "KIND_UNKNOWN_HISTORY: no client has listed the applied migrations. KIND_UNKNOWN_RELEASE: no client has listed the release's migrations. KIND_CHECKSUM_DIFFERS: a different migration is applied under the ID `step`. KIND_LACKS_APPLIED: the release lacks `step`, which is not pre-deploy and is applied or being applied. KIND_NEEDS_PENDING: the release ships `step`, which is not applied and not known to be post-deploy."
      enum:
        - KIND_UNSPECIFIED
        - KIND_UNKNOWN_HISTORY
        - KIND_UNKNOWN_RELEASE
        - KIND_CHECKSUM_DIFFERS
        - KIND_LACKS_APPLIED
        - KIND_NEEDS_PENDING
        - KIND_COMPATIBLE
    Region:
      type: object
      description: "One party that votes or reports instances."
      properties:
        party:
          type: string
        release:
          type: string
          description: "that its latest vote or call named"
        votedAt:
          type: string
          format: date-time
          description: "absent: it has no recent vote"
        voteUntil:
          type: string
          format: date-time
          description: "in the past if the vote has ended"
        voteRelease:
          type: string
        running:
          type: array
          items:
            $ref: "#/components/schemas/Running"
        blocksStep:
          type: string
          description: "the first waiting migration that this party holds back; empty: none"
        blocks:
          type: string
          description: "why, for people"
        excused:
          type: boolean
        rejected:
          type: boolean
          description: "the daemon is refusing its sidecar reports"
        runs:
          type: string
          description: "the releases of its instances, for people; `release` if it has never reported any"
        rolledBackFrom:
          type: string
          description: "set while it runs a release that it had replaced with this one"
        rolledBackAt:
          type: string
          format: date-time
        hasReported:
          type: boolean
          description: "an instance has reported at some time, even if none is running now"
        barredReleases:
          type: array
          items:
            type: string
          description: "releases not to vote for: a later pipeline has ended that vote, and the release last seen running there lacks one of their pending migrations"
        suspendedBy:
          type: string
          description: "the release without a pending migration that keeps its vote from counting; empty: none"
        idleRelease:
          type: string
          description: "what it last deployed or ran; empty: it has instances, or has never reported any"
        excuseWarning:
          type: string
          description: "what continuing without it would break, for people; empty: nothing is known"
        needsDeployed:
          type: boolean
          description: "only a vote with `deployed` adds a step to its vote, or ends a suspension"
        neverDeployed:
          type: boolean
          description: "it votes for releases, but never with `deployed`"
    UnfinishedMigration:
      type: object
      description: "A migration that runs in steps, of which only the first are applied."
      properties:
        id:
          type: string
        stepsDone:
          type: integer
          minimum: 0
        stepCount:
          type: integer
          minimum: 0
    PendingMigration:
      type: object
      properties:
        id:
          type: string
        name:
          type: string
          description: "empty: unknown"
        summary:
          type: string
          description: "such as \"drop users.fax\"; empty: no client has sent one"
        stage:
          $ref: "#/components/schemas/Stage"
        running:
          type: boolean
    ReleaseStatus:
      type: object
      description: "What is left to do for the releases that are deployed or being deployed, and what can be undone."
      properties:
        pending:
          type: array
          description: "in order; at most 20"
          items:
            $ref: "#/components/schemas/PendingMigration"
        pendingOmitted:
          type: integer
          minimum: 0
        rollbackTo:
          type: array
          description: "earlier releases that can run on the current schema, newest first; at most 3"
          items:
            type: string
        rollbackUntil:
          type: string
          description: "the ID of the pending migration that rules out the first of them; empty: none"
        rollback:
          type: string
          description: "the same in a sentence; empty: the daemon knows no earlier release"
        pendingRelease:
          type: string
          description: "the newest deployed release that ships the last pending migration; empty: none is known"
        unfinished:
          type: array
          description: "at most 20"
          items:
            $ref: "#/components/schemas/UnfinishedMigration"
        mayHaveDropped:
          type: boolean
          description: "a recent post-deploy migration is applied, so `syzygy dropped` may list copies"
    Waiver:
      type: object
      description: "An operator's statement about the release gate."
      properties:
        actor:
          type: string
        reason:
          type: string
        at:
          type: string
          format: date-time
        until:
          type: string
          format: date-time
          description: "absent: it ends when its steps are applied, or when an operator ends it"
        steps:
          type: array
          description: "their IDs, at most 100"
          items:
            type: string
        allSteps:
          type: boolean
        release:
          type: string
          description: "of a compatible release: its name, or a prefix followed by '*'"
        instances:
          type: array
          description: "of an override: those that it covers, at most 100"
          items:
            type: string
        instanceCount:
          type: integer
          minimum: 0
        parties:
          type: array
          description: "of an override: those that need not report"
          items:
            type: string
    Running:
      type: object
      description: "The instances of one release in one party."
      properties:
        party:
          type: string
        release:
          type: string
        live:
          type: integer
          minimum: 0
        silent:
          type: integer
          minimum: 0
          description: "stopped reporting without announcing a shutdown, so they may still be running"
        incompatible:
          description: "Only in Target.running and Region.running: set if the release is known to be incompatible with the schema."
          allOf:
            - $ref: "#/components/schemas/Compatibility"
        lacksPending:
          type: boolean
          description: "likewise only there: a pending post-deploy migration would break these instances"
    Attention:
      type: string
      description: "How urgently a target needs an operator. Lists are sorted by it. ATTENTION_NEEDS_SOMEBODY: action required: the round is blocked or has failed. ATTENTION_WAITS: waiting for parties or for the release gate. ATTENTION_WORKS: running a migration. ATTENTION_QUIET: idle."
      enum:
        - ATTENTION_UNSPECIFIED
        - ATTENTION_NEEDS_SOMEBODY
        - ATTENTION_WAITS
        - ATTENTION_WORKS
        - ATTENTION_QUIET
    Cause:
      type: object
      description: "Explains the state of a round or target and suggests commands. The daemon writes the text, so that all clients show the same."
      properties:
        attention:
          $ref: "#/components/schemas/Attention"
        text:
          type: string
          description: "the whole explanation on one line; times are in the fields below"
        headline:
          type: string
          description: "one sentence. With `reasons`, it replaces `text` on a screen. Empty: show `text`"
        reasons:
          type: array
          description: "to list below the headline"
          items:
            type: string
        departed:
          type: array
          description: "parties that joined with this plan and stopped waiting; not in `missing`"
          items:
            type: string
        counts:
          type: array
          description: "short summaries of what is missing"
          items:
            type: string
        next:
          type: array
          description: "best first; may be empty"
          items:
            $ref: "#/components/schemas/NextCommand"
        roundId:
          type: string
          description: "the round described; empty: the target itself"
        state:
          description: "that round's state"
          allOf:
            - $ref: "#/components/schemas/RoundState"
        here:
          type: array
          description: "parties that are counted, or were when the round ended"
          items:
            type: string
        missing:
          type: array
          description: "expected parties, from the roster or else from the previous round"
          items:
            type: string
        missingUnnamed:
          type: integer
          minimum: 0
          description: "number of further missing parties whose names are unknown"
        step:
          type: string
          description: "the step that is running or that failed"
        since:
          type: string
          format: date-time
          description: "when this state began: the round opened, elected an applier or ended"
        givesUpAt:
          type: string
          format: date-time
          description: "when the first waiter times out; absent: there are no waiters"
        nextAttemptAt:
          type: string
          format: date-time
          description: "when an applier that is waiting for a lock retries, or when a hold ends"
        lock:
          description: "absent: there is no lock wait, or the blocker is unknown"
          allOf:
            - $ref: "#/components/schemas/Lock"
        label:
          type: string
          description: "a short title, such as \"Rolled back\"; empty: `state` is the best one"
    NextCommand:
      type: object
      description: "A complete shell command. Placeholders for the user to replace are in capitals, or \"...\"."
      properties:
        command:
          type: string
        recommended:
          type: boolean
          description: "it is the next step, or one of its alternatives. If no command has this, the first is"
        does:
          type: string
          description: "a short description of the command's effect"
        arguments:
          type: array
          description: "For a syzygy command: its arguments, unquoted and without the program's name. Empty for other programs."
          items:
            type: string
    Lock:
      type: object
      description: "A lock in the target database that the applier is waiting for."
      properties:
        pid:
          type: integer
          description: "the session that holds it; 0: not visible"
        holder:
          type: string
          description: "a description of that session"
    Visit:
      type: object
      properties:
        party:
          type: string
        at:
          type: string
          format: date-time
        lastStep:
          type: string
        release:
          type: string
        host:
          type: string
    Excuse:
      type: object
      properties:
        party:
          type: string
        until:
          type: string
          format: date-time
        reason:
          type: string
    Target:
      type: object
      properties:
        name:
          type: string
        epoch:
          type: string
        revision:
          type: string
          pattern: "^[0-9]+$"
        token:
          type: string
          pattern: "^[0-9]+$"
          description: "the highest granted"
        binding:
          $ref: "#/components/schemas/Binding"
        pin:
          description: "absent: none"
          allOf:
            - $ref: "#/components/schemas/Quorum"
        pinReason:
          type: string
        excuses:
          type: array
          items:
            $ref: "#/components/schemas/Excuse"
        visits:
          type: array
          description: "the last one of each party"
          items:
            $ref: "#/components/schemas/Visit"
        rounds:
          type: array
          description: "live and lingering, newest first"
          items:
            $ref: "#/components/schemas/Round"
        now:
          type: string
          format: date-time
          description: "the store's time for this state"
        frozen:
          type: boolean
          description: "an invariant failed: nothing is committed for this target until the daemon is fixed and restarted"
        resync:
          description: "absent: the target is not resynchronising"
          allOf:
            - $ref: "#/components/schemas/Resync"
        cause:
          description: "for the most urgent round, or for the target itself"
          allOf:
            - $ref: "#/components/schemas/Cause"
        lastRound:
          description: "the newest round with an outcome, once it has left `rounds`; it lists every member that ever joined"
          allOf:
            - $ref: "#/components/schemas/Round"
        gateMode:
          $ref: "#/components/schemas/GateMode"
        gateReason:
          type: string
          description: "why the mode is not ENFORCE"
        running:
          type: array
          description: "by party and release"
          items:
            $ref: "#/components/schemas/Running"
        exempt:
          type: array
          description: "parties that need not report their instances"
          items:
            $ref: "#/components/schemas/Excuse"
        standing:
          type: array
          description: "IDs of the newest applied migrations, as last reported by the parties; newest last, at most 256"
          items:
            type: string
        standingAll:
          type: boolean
          description: "`standing` lists every applied migration"
        opaqueApplied:
          type: array
          items:
            $ref: "#/components/schemas/OpaqueApplied"
        regions:
          type: array
          description: "sorted by name"
          items:
            $ref: "#/components/schemas/Region"
        gateOverride:
          $ref: "#/components/schemas/Waiver"
        paused:
          description: "present while post-deploy migrations are paused; it has steps if their revert caused the pause, and the one step '*' if a lost store did"
          allOf:
            - $ref: "#/components/schemas/Waiver"
        compatible:
          type: array
          items:
            $ref: "#/components/schemas/Waiver"
        expireAfter:
          description: "silent instances count as ended after this long. Absent: never"
          allOf:
            - $ref: "#/components/schemas/Duration"
        archived:
          type: boolean
        releaseStatus:
          $ref: "#/components/schemas/ReleaseStatus"
        excuseWarning:
          type: string
          description: "what continuing without any party can break, for people. Region has a more exact one"
    OpaqueApplied:
      type: object
      description: "The last opaque plan that succeeded in a stage."
      properties:
        stage:
          $ref: "#/components/schemas/Stage"
        planHash:
          type: string
    Resync:
      type: object
      description: "The store was restored or reset. Elections are paused until `until`, while the daemon collects the state that clients remember."
      properties:
        since:
          type: string
          format: date-time
        until:
          type: string
          format: date-time
        left:
          $ref: "#/components/schemas/Duration"
        why:
          type: string
    RememberedRound:
      type: object
      description: "A round as the caller last saw it."
      properties:
        id:
          type: string
        plan:
          $ref: "#/components/schemas/Plan"
        quorum:
          $ref: "#/components/schemas/Quorum"
        state:
          $ref: "#/components/schemas/RoundState"
        applier:
          type: string
          description: "the incarnation of the last grant that the caller saw; empty: none"
        applierParty:
          type: string
        token:
          type: string
          pattern: "^[0-9]+$"
          description: "that grant's token"
        fenced:
          type: boolean
    Memory:
      type: object
      description: "The target's state as the caller last saw it, which lets the daemon detect a restored or reset store."
      properties:
        epoch:
          type: string
        revision:
          type: string
          pattern: "^[0-9]+$"
        token:
          type: string
          pattern: "^[0-9]+$"
        round:
          description: "the caller's own round"
          allOf:
            - $ref: "#/components/schemas/RememberedRound"
    EventKind:
      type: string
      description: "EVENT_KIND_ROUND_MOVED: state_from -> state_to. EVENT_KIND_PARTY_REPLACED: by a newer incarnation; `incarnation` is the newer one. EVENT_KIND_APPLIER_GRANTED: token. EVENT_KIND_EVIDENCE: a report that arrived too late to affect the outcome. EVENT_KIND_ROUND_RETIRED: the round was removed from the target's state; only its events remain. EVENT_KIND_GRACE_GIVEN: leases were extended once, after a restart. EVENT_KIND_TOKEN_RAISED: the target database had a higher token. EVENT_KIND_RESYNC_BEGUN: the store was restored or reset; elections are paused. EVENT_KIND_VOTE_STANDS: the party's process has exited; its vote still counts. EVENT_KIND_RELEASE_CAME: the first instance of a release in a party; `text` names the release. EVENT_KIND_RELEASE_GONE: the last such instance has stopped. EVENT_KIND_GATE_SET: the release gate changed, by an operator or with time; `text` says how. EVENT_KIND_RELEASE_SILENT: instances of a release did not report for a full lease. EVENT_KIND_RELEASE_HEARD: silent instances reported again."
      enum:
        - EVENT_KIND_UNSPECIFIED
        - EVENT_KIND_ROUND_OPENED
        - EVENT_KIND_ROUND_MOVED
        - EVENT_KIND_PARTY_JOINED
        - EVENT_KIND_PARTY_REPLACED
        - EVENT_KIND_PARTY_LAPSED
        - EVENT_KIND_PARTY_REVIVED
        - EVENT_KIND_PARTY_LEFT
        - EVENT_KIND_PARTY_VISITED
        - EVENT_KIND_APPLIER_GRANTED
        - EVENT_KIND_APPLIER_CLAIMED
        - EVENT_KIND_APPLIER_DECLINED
        - EVENT_KIND_STEP_PROGRESS
        - EVENT_KIND_SEVERED
        - EVENT_KIND_ACKNOWLEDGED
        - EVENT_KIND_PIN_SET
        - EVENT_KIND_EXCUSED
        - EVENT_KIND_EXCUSE_ENDED
        - EVENT_KIND_BOUND
        - EVENT_KIND_DIVERGED
        - EVENT_KIND_CONVERGED
        - EVENT_KIND_RESOLUTION_BEGUN
        - EVENT_KIND_EVIDENCE
        - EVENT_KIND_ROUND_RETIRED
        - EVENT_KIND_GRACE_GIVEN
        - EVENT_KIND_TOKEN_RAISED
        - EVENT_KIND_RESYNC_BEGUN
        - EVENT_KIND_RESYNC_ENDED
        - EVENT_KIND_VOTE_STANDS
        - EVENT_KIND_RELEASE_CAME
        - EVENT_KIND_RELEASE_GONE
        - EVENT_KIND_GATE_SET
        - EVENT_KIND_RELEASE_SILENT
        - EVENT_KIND_RELEASE_HEARD
    Event:
      type: object
      properties:
        revision:
          type: string
          pattern: "^[0-9]+$"
        at:
          type: string
          format: date-time
        kind:
          $ref: "#/components/schemas/EventKind"
        roundId:
          type: string
        party:
          type: string
        incarnation:
          type: string
        stateFrom:
          $ref: "#/components/schemas/RoundState"
        stateTo:
          $ref: "#/components/schemas/RoundState"
        token:
          type: string
          pattern: "^[0-9]+$"
        text:
          type: string
          description: "human-readable reason or detail"
        actor:
          type: string
          description: "the operator, for an operator's action"
        planHash:
          type: string
          description: "set for ROUND_OPENED"
    JoinRequest:
      type: object
      required:
        - request
        - party
      properties:
        request:
          $ref: "#/components/schemas/RequestId"
        target:
          type: string
        party:
          type: string
        plan:
          description: "absent: nothing pending, a visit"
          allOf:
            - $ref: "#/components/schemas/Plan"
        quorum:
          description: "absent: use the pin; rejected if there is none"
          allOf:
            - $ref: "#/components/schemas/Quorum"
        timeout:
          description: "how long the caller will wait; 0: 30 min"
          allOf:
            - $ref: "#/components/schemas/Duration"
        lease:
          description: "0: the server's default; bounded by its limits"
          allOf:
            - $ref: "#/components/schemas/Duration"
        voterOnly:
          type: boolean
          description: "counts, but may not be elected"
        failOnDivergence:
          type: boolean
          description: "only recorded for other parties to see; the client enforces it"
        again:
          type: boolean
          description: "apply an opaque plan even if it is recorded as applied"
        checked:
          type: boolean
          description: "the caller knows that its opaque plan is pending"
        binding:
          $ref: "#/components/schemas/Binding"
        snapshot:
          $ref: "#/components/schemas/Snapshot"
        host:
          type: string
        clientVersion:
          type: string
        release:
          type: string
        memory:
          $ref: "#/components/schemas/Memory"
        voteFor:
          allOf:
            - $ref: "#/components/schemas/Duration"
          description: "If set, the party votes, and the vote stays valid for this long whether or not this process waits. The verdict is DONE if the caller can exit (the vote is counted and other parties are missing), and otherwise WAIT."
        hold:
          allOf:
            - $ref: "#/components/schemas/Duration"
          description: "keep the gate closed for this long after the quorum is complete and the last old instance has stopped"
        unattended:
          type: boolean
          description: "the gate stays closed while no earlier release has reported; false: the caller gets a notice"
        manifest:
          description: "The migrations that `release` ships, and that a vote is for. Leave it out of a revert. Without it, both contain only the plan's steps."
          allOf:
            - $ref: "#/components/schemas/Manifest"
        acceptsPrefix:
          type: boolean
          description: "the client follows Round.prefix"
        preDeploy:
          type: boolean
          description: "only pre-deploy steps were requested, so a vote does not count for post-deploy steps"
        deployed:
          type: boolean
          description: "the party's pipeline has finished deploying `release`; see needsDeployed of a region. Never set it on a schedule"
        fixedExpiry:
          type: boolean
          description: "False: if `vote_for` is 7 days, running instances renew the vote, and one with `deployed` does not expire"
    Verdict:
      type: string
      description: "VERDICT_WAIT: the caller is a member of `round_id`: renew and watch. VERDICT_NOTHING_PENDING: the visit was recorded. VERDICT_APPLIED: already applied: by `round_id`, or recorded as an applied opaque plan. VERDICT_FAILED: this plan failed and the caller's party has not acknowledged it yet. VERDICT_INDETERMINATE: the target is blocked by a round whose outcome is unknown. VERDICT_SETTLE: nothing is pending, but a round's outcome must be determined: renew and watch, and claim if elected. VERDICT_PROCEED: Confirm: apply the steps from `from_step` on. VERDICT_STOP: Confirm: apply nothing; the round's state says why. VERDICT_DONE: accepted. VERDICT_EVIDENCE: Report, Leave: recorded without effect, because the token is stale."
      enum:
        - VERDICT_UNSPECIFIED
        - VERDICT_WAIT
        - VERDICT_NOTHING_PENDING
        - VERDICT_APPLIED
        - VERDICT_FAILED
        - VERDICT_INDETERMINATE
        - VERDICT_SETTLE
        - VERDICT_PROCEED
        - VERDICT_STOP
        - VERDICT_DONE
        - VERDICT_EVIDENCE
    JoinResponse:
      type: object
      properties:
        verdict:
          $ref: "#/components/schemas/Verdict"
        roundId:
          type: string
        target:
          $ref: "#/components/schemas/Target"
        leaseLeft:
          description: "time left on the stored lease; count it from before the request was sent"
          allOf:
            - $ref: "#/components/schemas/Duration"
        renewAfter:
          description: "how soon to renew"
          allOf:
            - $ref: "#/components/schemas/Duration"
        notice:
          type: string
          description: "e.g. that a pin overrides the caller's quorum, or that two live processes use one party name"
    RenewRequest:
      type: object
      properties:
        target:
          type: string
        incarnation:
          type: string
        token:
          type: string
          pattern: "^[0-9]+$"
          description: "for an applier: the token of the grant to renew"
        memory:
          $ref: "#/components/schemas/Memory"
    RenewResponse:
      type: object
      properties:
        leaseLeft:
          $ref: "#/components/schemas/Duration"
        renewAfter:
          $ref: "#/components/schemas/Duration"
        applier:
          type: boolean
          description: "the caller still holds `token`"
        revision:
          type: string
          pattern: "^[0-9]+$"
    Finding:
      type: object
      description: "The state of the round's steps in the target database, read after the claim. The client compares; the daemon decides."
      properties:
        kind:
          $ref: "#/components/schemas/Finding.Kind"
        fromStep:
          type: integer
          minimum: 0
        stepId:
          type: string
        outcome:
          $ref: "#/components/schemas/TargetOutcome"
        committed:
          type: array
          description: "steps of the round that are in the history"
          items:
            type: string
        sessionsGone:
          type: boolean
          description: "the target database has no session left from the lost unfenced run"
        begunBy:
          type: string
          description: "the round that left the dirty marker: this one, or one that the store lost; may be empty"
    Finding.Kind:
      type: string
      description: "KIND_WHOLE: exactly the round's plan is pending. KIND_NOTHING: no step of the plan is pending. KIND_SUFFIX: the steps from `from_step` on are pending; the first is atomic or has not started. KIND_OUTCOME: this round's outcome is recorded in the target database. KIND_BEGUN: the non-transactional step `step_id` was started by `begun_by` and did not finish. KIND_OTHER: different steps are pending. KIND_UNKNOWN: an opaque plan: cannot be compared."
      enum:
        - KIND_UNSPECIFIED
        - KIND_WHOLE
        - KIND_NOTHING
        - KIND_SUFFIX
        - KIND_OUTCOME
        - KIND_BEGUN
        - KIND_OTHER
        - KIND_UNKNOWN
    ConfirmRequest:
      type: object
      properties:
        request:
          $ref: "#/components/schemas/RequestId"
        target:
          type: string
        roundId:
          type: string
        token:
          type: string
          pattern: "^[0-9]+$"
        claim:
          $ref: "#/components/schemas/ConfirmRequest.Claim"
        fenced:
          type: boolean
        finding:
          description: "for CLAIM_COMPLETE"
          allOf:
            - $ref: "#/components/schemas/Finding"
        rowToken:
          type: string
          pattern: "^[0-9]+$"
        reason:
          type: string
          description: "for CLAIM_DECLINED"
        codedReason:
          $ref: "#/components/schemas/CodedMessage"
    ConfirmRequest.Claim:
      type: string
      description: "CLAIM_REFUSED: the fence row holds `row_token`. CLAIM_DECLINED: the database is unreachable or returned an error."
      enum:
        - CLAIM_UNSPECIFIED
        - CLAIM_COMPLETE
        - CLAIM_REFUSED
        - CLAIM_DECLINED
    ConfirmResponse:
      type: object
      properties:
        verdict:
          description: "PROCEED or STOP"
          allOf:
            - $ref: "#/components/schemas/Verdict"
        fromStep:
          type: integer
          minimum: 0
        target:
          $ref: "#/components/schemas/Target"
        leaseLeft:
          $ref: "#/components/schemas/Duration"
    BeginStepRequest:
      type: object
      properties:
        request:
          $ref: "#/components/schemas/RequestId"
        target:
          type: string
        roundId:
          type: string
        token:
          type: string
          pattern: "^[0-9]+$"
        stepIndex:
          type: integer
          minimum: 0
          description: "every earlier step of the plan is applied, and nothing is running"
        backfill:
          type: boolean
          description: "the step only changes rows, in batches"
        afterBackfills:
          type: array
          items:
            type: string
          description: "IDs of the backfills whose result the step depends on; at most 256"
        onlyIndexes:
          type: boolean
          description: "it only validates constraints, or changes indexes that are not unique. Absent: it may break a release"
    BeginStepResponse:
      type: object
      properties:
        verdict:
          description: "PROCEED: start the step. WAIT: ask again in a second. STOP: do not start it; the round is SUPERSEDED, or the caller is no longer its applier."
          allOf:
            - $ref: "#/components/schemas/Verdict"
        notice:
          type: string
          description: "why the step may not start, for people"
        target:
          description: "with STOP"
          allOf:
            - $ref: "#/components/schemas/Target"
        revision:
          type: string
          pattern: "^[0-9]+$"
    ProgressRequest:
      type: object
      properties:
        target:
          type: string
        roundId:
          type: string
        incarnation:
          type: string
        token:
          type: string
          pattern: "^[0-9]+$"
        progress:
          $ref: "#/components/schemas/StepProgress"
    ProgressResponse:
      type: object
      properties:
        severed:
          type: boolean
          description: "the round was severed: stop"
    ReportRequest:
      type: object
      properties:
        request:
          $ref: "#/components/schemas/RequestId"
        target:
          type: string
        roundId:
          type: string
        token:
          type: string
          pattern: "^[0-9]+$"
        result:
          $ref: "#/components/schemas/ReportRequest.Result"
        message:
          type: string
        failedStep:
          type: string
        exitCode:
          type: integer
        stepsDone:
          type: integer
          minimum: 0
        inTarget:
          type: boolean
        sessionEnded:
          type: boolean
          description: "the run's session is known to have ended"
        rowToken:
          type: string
          pattern: "^[0-9]+$"
        memory:
          $ref: "#/components/schemas/Memory"
        codedMessage:
          $ref: "#/components/schemas/CodedMessage"
    ReportRequest.Result:
      type: string
      description: "RESULT_CHANGED: the history already contained a step, so the plan must be compared again. RESULT_FENCED_OUT: a guard found `row_token`."
      enum:
        - RESULT_UNSPECIFIED
        - RESULT_SUCCEEDED
        - RESULT_FAILED
        - RESULT_INDETERMINATE
        - RESULT_CHANGED
        - RESULT_FENCED_OUT
    ReportResponse:
      type: object
      properties:
        verdict:
          description: "DONE or EVIDENCE"
          allOf:
            - $ref: "#/components/schemas/Verdict"
        target:
          $ref: "#/components/schemas/Target"
    LeaveRequest:
      type: object
      properties:
        request:
          $ref: "#/components/schemas/RequestId"
        target:
          type: string
        reason:
          type: string
        token:
          type: string
          pattern: "^[0-9]+$"
          description: "set by a running applier, with session_ended and finding"
        sessionEnded:
          type: boolean
        finding:
          $ref: "#/components/schemas/Finding"
        acknowledge:
          type: string
          pattern: "^[0-9]+$"
          description: "the revision of a FAILED outcome that the party has seen"
        party:
          type: string
          description: "set when a process that is not a member acknowledges"
    LeaveResponse:
      type: object
      properties:
        verdict:
          $ref: "#/components/schemas/Verdict"
        target:
          $ref: "#/components/schemas/Target"
    SeverRequest:
      type: object
      properties:
        request:
          $ref: "#/components/schemas/RequestId"
        target:
          type: string
        roundId:
          type: string
          description: "empty: the round that holds the target, or else all gathering rounds"
        reason:
          type: string
          description: "required"
        actor:
          type: string
    SeverResponse:
      type: object
      properties:
        target:
          $ref: "#/components/schemas/Target"
        roundIds:
          type: array
          items:
            type: string
    ResolveRequest:
      type: object
      properties:
        request:
          $ref: "#/components/schemas/RequestId"
        target:
          type: string
        roundId:
          type: string
        revision:
          type: string
          pattern: "^[0-9]+$"
          description: "the target's revision that the operator saw"
        actor:
          type: string
        reason:
          type: string
        phase:
          $ref: "#/components/schemas/ResolveRequest.Phase"
        token:
          type: string
          pattern: "^[0-9]+$"
          description: "FINISH: the one that BEGIN granted"
        verdict:
          description: "FINISH: SUCCEEDED or FAILED, if the target database records no outcome"
          allOf:
            - $ref: "#/components/schemas/RoundState"
        attestStopped:
          type: boolean
          description: "the operator confirms that the lost run's processes and sessions have ended"
        attestDatabaseGone:
          type: boolean
          description: "the operator confirms that the database no longer exists, so there is no fence to claim"
        claimed:
          type: boolean
          description: "the fence was claimed with `token`"
        found:
          description: "this round's outcome, read under that claim"
          allOf:
            - $ref: "#/components/schemas/TargetOutcome"
    ResolveRequest.Phase:
      type: string
      enum:
        - PHASE_UNSPECIFIED
        - PHASE_BEGIN
        - PHASE_FINISH
    ResolveResponse:
      type: object
      properties:
        token:
          type: string
          pattern: "^[0-9]+$"
        target:
          $ref: "#/components/schemas/Target"
    SetTargetRequest:
      type: object
      properties:
        request:
          $ref: "#/components/schemas/RequestId"
        target:
          type: string
        actor:
          type: string
        reason:
          type: string
        pin:
          description: "absent: no change"
          allOf:
            - $ref: "#/components/schemas/SetTargetRequest.Pin"
        excuse:
          description: "set `party` and `reason`; the duration is excuse_for"
          allOf:
            - $ref: "#/components/schemas/Excuse"
        excuseFor:
          description: "0 ends the excuse"
          allOf:
            - $ref: "#/components/schemas/Duration"
        rebind:
          description: "absent: no change"
          allOf:
            - $ref: "#/components/schemas/Binding"
        newName:
          type: boolean
          description: "allow excusing a party that has never joined this target; otherwise PARTY_UNKNOWN"
        archive:
          type: boolean
          description: "An archived target is marked in lists, and keeps its state and token. Any join or new instance restores it."
        unarchive:
          type: boolean
    SetTargetRequest.Pin:
      type: object
      properties:
        quorum:
          description: "absent: the pin is cleared"
          allOf:
            - $ref: "#/components/schemas/Quorum"
    SetTargetResponse:
      type: object
      properties:
        target:
          $ref: "#/components/schemas/Target"
        notice:
          type: string
          description: "for people; for example, that the target was created"
    VoteRequest:
      type: object
      properties:
        request:
          $ref: "#/components/schemas/RequestId"
        target:
          type: string
        party:
          type: string
        planHash:
          type: string
          description: "a plan that is gathering or running; at least the first 8 digits. Empty with `withdraw`"
        voteFor:
          allOf:
            - $ref: "#/components/schemas/Duration"
          description: "0: 7 days"
        reason:
          type: string
          description: "at most 200 bytes"
        host:
          type: string
          description: "the voter's user and host"
        withdraw:
          type: boolean
          description: "withdraw the party's current vote"
    VoteResponse:
      type: object
      properties:
        target:
          $ref: "#/components/schemas/Target"
        roundId:
          type: string
        notice:
          type: string
    AttendRequest:
      type: object
      properties:
        target:
          type: string
        party:
          type: string
        release:
          type: string
        instance:
          type: string
          description: "random, one per start of the application; at most 64 bytes"
        host:
          type: string
          description: "where it runs, for display"
        replaces:
          type: string
          description: "an instance of this party that ran in the same place and is known to have stopped"
        ended:
          type: boolean
          description: "the application's process has ended"
    AttendResponse:
      type: object
      properties:
        holdBack:
          type: boolean
          description: "This release should not start now, because an incompatible migration is running."
        notice:
          type: string
          description: "for display: the reason, or that this release is incompatible with the schema"
        renewAfter:
          $ref: "#/components/schemas/Duration"
    Instance:
      type: object
      properties:
        instance:
          type: string
        party:
          type: string
        release:
          type: string
        host:
          type: string
        since:
          type: string
          format: date-time
        seen:
          type: string
          format: date-time
          description: "the last stored report; there may have been a later one"
        silent:
          type: boolean
          description: "it stopped reporting, and may or may not be running"
        heldBack:
          type: boolean
          description: "it appeared during an incompatible migration; it may be running nevertheless"
    ListPresencesResponse:
      type: object
      properties:
        instances:
          type: array
          items:
            $ref: "#/components/schemas/Instance"
        nextAfter:
          type: string
          description: "empty: this is the last page"
    SetGateRequest:
      type: object
      properties:
        request:
          $ref: "#/components/schemas/RequestId"
        target:
          type: string
        actor:
          type: string
        reason:
          type: string
          description: "required"
        mode:
          $ref: "#/components/schemas/GateMode"
        open:
          type: boolean
          description: "overrides the gate for the migrations that are waiting and the instances that are running now"
        confirmGone:
          type: string
          description: "a silent instance, or a party for all its silent instances. Rejected for a live instance"
        forget:
          type: string
          description: "discard this party's reports, as if it had never reported"
        exempt:
          type: string
          description: "a party that need not report"
        exemptFor:
          allOf:
            - $ref: "#/components/schemas/Duration"
          description: "0 ends the exemption"
        confirmUnreported:
          type: boolean
          description: "for the rounds that are gathering now: confirms that old code without a sidecar has stopped"
        close:
          type: boolean
          description: "ends the override"
        pause:
          type: boolean
          description: "holds every post-deploy migration until `resume`"
        resume:
          type: boolean
        expireAfter:
          description: "silent instances count as ended after this long. Zero: never"
          allOf:
            - $ref: "#/components/schemas/Duration"
        compatible:
          type: string
          description: "A release name, or a prefix followed by '*'. Its instances do not close the gate for the migrations that are known now. A known release, and those registered after it, may also lack the applied migrations that it lacks."
        compatibleAlways:
          type: boolean
          description: "also for future migrations"
        compatibleEnd:
          type: boolean
          description: "removes the declaration instead"
        newName:
          type: boolean
          description: "allows `exempt` for a party that the target does not know yet"
        confirmBackfill:
          type: string
          description: "the ID of a backfill whose rows are correct although an older release has run since it began"
        compatibleWithApplied:
          type: string
          description: "a release name: like `compatible`, but only for the migrations that are already applied"
    SetGateResponse:
      type: object
      properties:
        target:
          $ref: "#/components/schemas/Target"
        notice:
          type: string
          description: "for people; for example, that the target was created"
    CheckReleaseRequest:
      type: object
      properties:
        target:
          type: string
        release:
          type: string
        manifest:
          description: "checked instead of the set that is recorded for `release`"
          allOf:
            - $ref: "#/components/schemas/Manifest"
        record:
          type: boolean
          description: "also record `manifest` as the set of `release`, if the caller has the party role"
        applied:
          description: "check `manifest` against this history instead of the daemon's. Nothing is recorded then"
          allOf:
            - $ref: "#/components/schemas/AppliedSteps"
        mayLackIndexes:
          type: boolean
          description: "the caller warns of a compatible release's `step`. Absent: such a release is KIND_LACKS_APPLIED"
    CheckReleaseResponse:
      type: object
      properties:
        compatibility:
          $ref: "#/components/schemas/Compatibility"
        usedApplied:
          type: boolean
          description: "false: the request had no `applied`"
    GetTargetResponse:
      type: object
      properties:
        target:
          $ref: "#/components/schemas/Target"
    TargetSummary:
      type: object
      properties:
        name:
          type: string
        revision:
          type: string
          pattern: "^[0-9]+$"
        state:
          description: "state of the round that holds the target, or else of the newest; UNSPECIFIED: no round"
          allOf:
            - $ref: "#/components/schemas/RoundState"
        present:
          type: integer
          minimum: 0
        needed:
          type: integer
          minimum: 0
        text:
          type: string
          description: "one line, for display"
        changedAt:
          type: string
          format: date-time
        cause:
          description: "as in Target; its text is `text`"
          allOf:
            - $ref: "#/components/schemas/Cause"
        archived:
          type: boolean
        paused:
          type: boolean
          description: "post-deploy migrations are paused, whether or not one is pending"
        storeLost:
          type: boolean
          description: "the store was recently lost or restored, so a pause and other settings may be gone"
        gone:
          type: boolean
          description: "only in a watch: the store no longer has this target. Only `name` and `text` are set"
    ListTargetsResponse:
      type: object
      properties:
        targets:
          type: array
          items:
            $ref: "#/components/schemas/TargetSummary"
        nextPageToken:
          type: string
        now:
          type: string
          format: date-time
          description: "the store's clock, which determines lease expiry"
        notReady:
          type: string
          description: "why the daemon is not ready, e.g. a read-only store; empty: it is ready"
        storeFormat:
          type: integer
          minimum: 0
          description: "the highest record format that this daemon writes to its store"
        newestFormat:
          type: integer
          minimum: 0
          description: "the format after `syzygyd store upgrade`"
        frozenTargets:
          type: integer
          minimum: 0
          description: "targets that this daemon cannot read or change, whether or not they are listed"
        storeWarning:
          type: string
          description: "as in Heartbeat"
    Heartbeat:
      type: object
      description: "Shows that a silent watch is still current. Each follows the changes that precede it."
      properties:
        reload:
          type: boolean
          description: "Changes may have been missed, so read the state again. Set in the first heartbeat, and after the store was unavailable, reset or replaced."
        notReady:
          type: string
          description: "why the daemon is not ready, so that the state may be outdated; empty: it is ready"
        store:
          type: string
          description: "its address, without secrets"
        storeEpoch:
          type: string
          description: "changes when the store is emptied"
        storeWarning:
          type: string
          description: "a setting of the store has become unsafe, e.g. its eviction policy; empty: none has"
        frozenTargets:
          type: integer
          minimum: 0
          description: "as in ListTargetsResponse"
        resynchronisingTargets:
          type: integer
          minimum: 0
          description: "among those in this daemon's memory"
    WatchTargetResponse:
      type: object
      properties:
        target:
          description: "the state at its revision"
          allOf:
            - $ref: "#/components/schemas/Target"
        events:
          type: array
          description: "the events since the previous response"
          items:
            $ref: "#/components/schemas/Event"
        gap:
          type: boolean
          description: "some events are missing; the state is complete"
        heartbeat:
          description: "if present, no other field is"
          allOf:
            - $ref: "#/components/schemas/Heartbeat"
    WatchTargetsResponse:
      type: object
      properties:
        target:
          $ref: "#/components/schemas/TargetSummary"
        heartbeat:
          description: "if present, `target` is not"
          allOf:
            - $ref: "#/components/schemas/Heartbeat"
    ListEventsResponse:
      type: object
      properties:
        events:
          type: array
          items:
            $ref: "#/components/schemas/Event"
        more:
          type: boolean
    BarrierState:
      type: string
      description: "BARRIER_STATE_OPEN: N have entered."
      enum:
        - BARRIER_STATE_UNSPECIFIED
        - BARRIER_STATE_WAITING
        - BARRIER_STATE_OPEN
        - BARRIER_STATE_SEVERED
    EnterRequest:
      type: object
      properties:
        namespace:
          type: string
        quorum:
          type: integer
          minimum: 0
        party:
          type: string
          description: "counted once per generation"
        incarnation:
          type: string
          description: "entering again with the same incarnation has no effect"
        lease:
          $ref: "#/components/schemas/Duration"
        wait:
          $ref: "#/components/schemas/Duration"
    AwaitRequest:
      type: object
      properties:
        namespace:
          type: string
        generation:
          type: string
          pattern: "^[0-9]+$"
        incarnation:
          type: string
        wait:
          $ref: "#/components/schemas/Duration"
    SeverBarrierRequest:
      type: object
      properties:
        namespace:
          type: string
        quorum:
          type: integer
          minimum: 0
        party:
          type: string
        incarnation:
          type: string
        reason:
          type: string
    LeaveBarrierRequest:
      type: object
      properties:
        namespace:
          type: string
        incarnation:
          type: string
    BarrierSummary:
      type: object
      properties:
        namespace:
          type: string
        generation:
          type: string
          pattern: "^[0-9]+$"
        state:
          $ref: "#/components/schemas/BarrierState"
        present:
          type: integer
          minimum: 0
        quorum:
          type: integer
          minimum: 0
        parties:
          type: array
          description: "the parties present, at most 100"
          items:
            type: string
        text:
          type: string
          description: "one line, for display"
        endedAt:
          type: string
          format: date-time
    ListBarriersResponse:
      type: object
      properties:
        barriers:
          type: array
          items:
            $ref: "#/components/schemas/BarrierSummary"
        nextPageToken:
          type: string
          description: "empty: this is the last page. Earlier pages may be short or empty"
    BarrierResponse:
      type: object
      properties:
        namespace:
          type: string
        generation:
          type: string
          pattern: "^[0-9]+$"
        state:
          $ref: "#/components/schemas/BarrierState"
        present:
          type: integer
          minimum: 0
        quorum:
          type: integer
          minimum: 0
        completedByYou:
          type: boolean
          description: "the caller's entry opened it: true for exactly one caller of a generation"
        reason:
          type: string
          description: "the reason, if severed"
    Backfill:
      type: object
      properties:
        id:
          type: string
          description: "of its migration"
        name:
          type: string
          description: "display name, such as \"0042_fill_cents\". Absent: only the ID is known"
        table:
          type: string
        state:
          $ref: "#/components/schemas/Backfill.State"
        background:
          type: boolean
          description: "false: it runs inside a round"
        percent:
          type: number
          description: "0 to 100; an estimate"
        rows:
          type: string
          pattern: "^[0-9]+$"
          description: "processed so far"
        rowsPerSecond:
          type: number
          description: "recent rate; 0 unless it is running"
        remaining:
          description: "estimated working time. Absent: unknown"
          allOf:
            - $ref: "#/components/schemas/Duration"
        throttle:
          $ref: "#/components/schemas/Backfill.Throttle"
        throttleValue:
          type: number
          description: "the reading, in the signal's unit"
        throttleLimit:
          type: number
          description: "0: the signal has no number"
        unreadable:
          type: array
          description: "the configured signals that cannot be read"
          items:
            $ref: "#/components/schemas/Backfill.Throttle"
        actor:
          type: string
          description: "of a pause or cancellation"
        reason:
          type: string
          description: "the operator's reason or, for FAILED, the database's error, from which the daemon removes row data"
        status:
          description: "only in responses"
          allOf:
            - $ref: "#/components/schemas/ActivityStatus"
        tenant:
          type: string
          description: "Only in responses. A migration is listed once, with the values of this tenant, which is the most urgent. Absent: those of the target itself"
    Backfill.State:
      type: string
      description: "STATE_UNSPECIFIED: rejected. STATE_QUEUED: unfinished, without a worker. A RUNNING backfill whose worker stops reporting is listed as QUEUED."
      enum:
        - STATE_UNSPECIFIED
        - STATE_QUEUED
        - STATE_RUNNING
        - STATE_PAUSED
        - STATE_FAILED
        - STATE_DONE
        - STATE_CANCELLED
    Backfill.Throttle:
      type: string
      description: "A signal that makes a worker wait. THROTTLE_UNSPECIFIED: not throttled. THROTTLE_REPLICA_LAG: in seconds. THROTTLE_WAL_RATE: in bytes per second. THROTTLE_QUERY: the user's query asks for a pause. THROTTLE_LOCK: the application holds a lock that the batch needs. THROTTLE_MIGRATION: a migration is being applied. THROTTLE_OTHER: also stands for any value that the daemon does not know."
      enum:
        - THROTTLE_UNSPECIFIED
        - THROTTLE_REPLICA_LAG
        - THROTTLE_WAL_RATE
        - THROTTLE_QUERY
        - THROTTLE_LOCK
        - THROTTLE_MIGRATION
        - THROTTLE_OTHER
    TenantBackfills:
      type: object
      description: "Backfills in one tenant of the target."
      properties:
        tenant:
          type: string
        backfills:
          type: array
          description: "at most 50"
          items:
            $ref: "#/components/schemas/Backfill"
        allBackfills:
          type: boolean
          description: "as in ReportActivityRequest, for this tenant only"
    Tenants:
      type: object
      description: "How far a run has got with the target's tenants."
      properties:
        total:
          type: integer
          minimum: 0
        behind:
          type: integer
          minimum: 0
          description: "includes the failed; at most `total`"
        failed:
          type: integer
          minimum: 0
          description: "at most `behind`"
        failedNames:
          type: array
          description: "the daemon keeps 20, and no more than `failed`"
          items:
            type: string
        step:
          type: string
          description: "display name of the current step. Absent: several, or none"
        work:
          $ref: "#/components/schemas/Tenants.Work"
        django:
          type: boolean
          description: "the run is manage.py migrate"
        ended:
          type: boolean
          description: "the process has exited, or stopped reporting"
        status:
          description: "only in responses"
          allOf:
            - $ref: "#/components/schemas/ActivityStatus"
        waitingTenant:
          type: string
          description: "The tenant in which a run without a round waits for a lock. A round has that in its progress. Absent: none waits"
        blocker:
          description: "of that wait. Its pid is 0 unless the session is in the target's own database. Absent: not visible"
          allOf:
            - $ref: "#/components/schemas/Lock"
    Tenants.Work:
      type: string
      description: "What the run does, which determines the advice. WORK_UNSPECIFIED: also stands for any value that the daemon does not know."
      enum:
        - WORK_UNSPECIFIED
        - WORK_PRE_DEPLOY
        - WORK_POST_DEPLOY
        - WORK_REVERT
    UsageHold:
      type: object
      description: "A migration that --unused-for holds."
      properties:
        id:
          type: string
          description: "of the migration"
        name:
          type: string
          description: "display name. Absent: only the ID is known"
        window:
          description: "the value of --unused-for"
          allOf:
            - $ref: "#/components/schemas/Duration"
        remaining:
          description: "until the window ends, if there are no further calls"
          allOf:
            - $ref: "#/components/schemas/Duration"
        evidence:
          type: array
          description: "most important first; the daemon keeps 10. Empty: no use was seen, and the window has not ended"
          items:
            $ref: "#/components/schemas/UsageHold.Evidence"
        evidenceOmitted:
          type: integer
          minimum: 0
        ended:
          type: boolean
          description: "the process has exited, or stopped reporting, while the migration was held"
        status:
          description: "only in responses"
          allOf:
            - $ref: "#/components/schemas/ActivityStatus"
    UsageHold.Evidence:
      type: object
      description: "One reason for the hold."
      properties:
        kind:
          $ref: "#/components/schemas/UsageHold.Evidence.Kind"
        object:
          type: string
          description: "such as \"column orders.note\""
        statement:
          type: string
          description: "the client must remove literals and comments"
        role:
          type: string
        calls:
          type: string
          pattern: "^[0-9]+$"
          description: "the statement's total in pg_stat_statements"
        server:
          type: string
          description: "such as \"primary\" or \"db-2:5432\"; never a URL"
        text:
          type: string
          description: "only in responses: one sentence that describes the other fields, except the statement"
    UsageHold.Evidence.Kind:
      type: string
      description: "KIND_UNSPECIFIED: usage is unknown for another reason; also stands for any value that the daemon does not know. KIND_CALLED: the statement's call count has risen. KIND_RUNNING: the statement is running. KIND_RESET: unknown: the statistics were reset. KIND_VANISHED: unknown: the statement's entry has disappeared. KIND_UNREADABLE: unknown: the server's statistics cannot be read. KIND_UNCHECKED: unknown: the statement was called, and the objects that it uses cannot be determined."
      enum:
        - KIND_UNSPECIFIED
        - KIND_CALLED
        - KIND_RUNNING
        - KIND_RESET
        - KIND_VANISHED
        - KIND_UNREADABLE
        - KIND_UNCHECKED
    ActivityStatus:
      type: object
      description: "What the daemon adds to an entry."
      properties:
        party:
          type: string
          description: "of the last report"
        host:
          type: string
        reportedAt:
          type: string
          format: date-time
        cause:
          description: "`attention`, `text`, `next` and `since` are set"
          allOf:
            - $ref: "#/components/schemas/Cause"
    ReportActivityRequest:
      type: object
      properties:
        target:
          type: string
        party:
          type: string
          description: "optional"
        host:
          type: string
        backfills:
          type: array
          description: "at most 50"
          items:
            $ref: "#/components/schemas/Backfill"
        allBackfills:
          type: boolean
          description: "`backfills` has every unfinished backfill, as read from the target database. Others are removed, and a worker's own report is kept."
        hold:
          description: "replaces this party's hold. Absent: no change"
          allOf:
            - $ref: "#/components/schemas/UsageHold"
        holdReleased:
          type: boolean
          description: "removes this party's hold, and the holds of every party whose process has ended"
        tenants:
          description: "Replaces the target's entry, except that a post-deploy run with none behind leaves that of other unfinished work. Absent: no change"
          allOf:
            - $ref: "#/components/schemas/Tenants"
        tenantBackfills:
          type: array
          description: "at most 100; applied in order"
          items:
            $ref: "#/components/schemas/TenantBackfills"
        listedTenants:
          type: array
          description: "removes the backfills of every other tenant; at most 20,000. Empty: no change"
          items:
            type: string
    ReportActivityResponse:
      type: object
      properties: {}
    TargetActivity:
      type: object
      properties:
        target:
          type: string
        backfills:
          type: array
          items:
            $ref: "#/components/schemas/Backfill"
        holds:
          type: array
          items:
            $ref: "#/components/schemas/UsageHold"
        tenants:
          description: "absent: no report for an hour or, if some were behind, for 30 days"
          allOf:
            - $ref: "#/components/schemas/Tenants"
    ListActivityResponse:
      type: object
      properties:
        targets:
          type: array
          items:
            $ref: "#/components/schemas/TargetActivity"
        nextPageToken:
          type: string
          description: "empty: this is the last page"
        now:
          type: string
          format: date-time
          description: "the store's clock"
