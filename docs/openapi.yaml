# The HTTP port, for readers and for generators. The messages are those of proto/syzygy/v1/syzygy.proto by Protobuf's JSON mapping:
# lowerCamelCase out, both spellings in, 64-bit numbers as strings, durations as "1.5s", fields with their default value left out.
# tests/transport holds this file against the router's table and the messages' fields; keep it to block style, two spaces a level.
openapi: "3.0.3"
info:
  title: Syzygy
  version: v1
  description: "Brings the clusters of a deployment together around one migration plan, has one of them apply it, and tells all of them the outcome. Names in paths are percent-encoded (a slash is %2F). Errors are application/problem+json with a stable reason. Unknown fields and unknown query parameters are refused by name."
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
    description: "A plain barrier: nobody applies, all are released when N have entered."
  - name: health
    description: "For machines that watch over this one."
  - name: dashboard
    description: "For people."
paths:
  /v1/targets:
    get:
      operationId: ListTargets
      tags: [targets]
      description: "Targets by name, in pages."
      parameters:
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/pageToken"
        - $ref: "#/components/parameters/pageSize"
      responses:
        "200":
          description: The answer.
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
      description: "One target. With revision and wait, a blocking query: answers when the target has moved beyond that revision (or is of another epoch), or with the state as it is when the wait is over. Where the wait is longer than 25 s, the answer is a chunked 200 that begins with white space every 25 s, so that proxies keep the line; one that breaks off is to be asked for again."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/revision"
        - $ref: "#/components/parameters/epoch"
        - $ref: "#/components/parameters/wait"
      responses:
        "200":
          description: The answer.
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
      description: "Streams what happens to a target: first the present state, then each change in order. Resumes from Last-Event-ID (or epoch and revision); where events in between are gone, or the reader is too slow for them, gap says so and the state is whole all the same."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/epoch"
        - $ref: "#/components/parameters/revision"
        - $ref: "#/components/parameters/lastEventId"
      responses:
        "200":
          description: Server-sent events. The id of each is EPOCH-REVISION, its data a WatchTargetResponse.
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
      description: "Streams a summary of every target that changes, from now on. Open it first and list the targets then, and nothing is missed."
      parameters:
        - $ref: "#/components/parameters/prefix"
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
      description: "The events of a target, oldest first, in pages."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/pageSize"
      responses:
        "200":
          description: The answer.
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
      description: "Joins a target with a plan, or visits it with nothing pending. Idempotent by `request`. Answers at once with the present state: the caller then renews its lease and watches the target until its round ends."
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
          description: The answer.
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
      description: "Renews the lease of one incarnation. No request id: repeating it is harmless."
      parameters:
        - $ref: "#/components/parameters/target"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/RenewRequest"
      responses:
        "200":
          description: The answer.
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
      description: "The elected applier says what its claim in the target found. Only an answer PROCEED lets it start a step."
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
          description: The answer.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ConfirmResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/targets/{target}/progress:
    post:
      operationId: Progress
      tags: [targets]
      description: "The applier tells which step it is at. Informational: nothing waits for it."
      parameters:
        - $ref: "#/components/parameters/target"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ProgressRequest"
      responses:
        "200":
          description: The answer.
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
      description: "The applier tells how its run ended."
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
          description: The answer.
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
      description: "Leaves a round (Ctrl-C, SIGTERM, own deadline), or acknowledges an outcome."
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
          description: The answer.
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
      description: "Dissolves a gathering round, or asks a running one to stop. Audited."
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
          description: The answer.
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
      description: "Resolves an INDETERMINATE round, in two calls: BEGIN grants a token to claim the fence with, FINISH decides. Audited."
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
          description: The answer.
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
      description: "Sets or clears the pin (quorum or roster), excuses parties, rebinds a target to another database. Audited."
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
          description: The answer.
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
      description: "Votes for a plan that somebody has brought, by its hash, without a process that waits; or takes the party's vote back."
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
          description: The answer.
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
      description: "An instance of the application runs, or has ended. Sent again within renewAfter; repeating it is harmless."
      parameters:
        - $ref: "#/components/parameters/target"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/AttendRequest"
      responses:
        "200":
          description: The answer.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/AttendResponse"
        default:
          $ref: "#/components/responses/Problem"
    get:
      operationId: ListPresences
      tags: [targets]
      description: "The instances that run, or fell silent, in pages."
      parameters:
        - $ref: "#/components/parameters/target"
        - $ref: "#/components/parameters/afterInstance"
        - $ref: "#/components/parameters/pageSize"
      responses:
        "200":
          description: The answer.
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
      description: "What an operator says about the release gate and the presences of a target. Audited."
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
          description: The answer.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/SetGateResponse"
        default:
          $ref: "#/components/responses/Problem"
  /v1/barriers/{namespace}/enter:
    post:
      operationId: Enter
      tags: [barriers]
      description: "Counts the caller in. Answers at once, or with `wait` when the barrier opens, is severed, or the wait is over."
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
          description: The answer.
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
      description: "Asks again for the generation that was entered, and renews the caller's lease. The same `wait`."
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
          description: The answer.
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
      description: "Gives the barrier up for everybody, those who are still to enter this generation included."
      parameters:
        - $ref: "#/components/parameters/namespace"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/SeverBarrierRequest"
      responses:
        "200":
          description: The answer.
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
      description: "Takes an entry back: its party is not counted from now on, instead of from the end of its lease on. Of a generation that is over, and of an incarnation that is not there, it changes nothing."
      parameters:
        - $ref: "#/components/parameters/namespace"
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/LeaveBarrierRequest"
      responses:
        "200":
          description: The answer.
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
      description: "The barriers at which somebody waits, and those that were over a short time ago."
      parameters:
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/pageToken"
        - $ref: "#/components/parameters/pageSize"
      responses:
        "200":
          description: The answer.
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
      description: "The process is there."
      security: []
      responses:
        "200":
          description: The answer.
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
      description: "The store answers and the engine runs; else 503 with the reason."
      security: []
      responses:
        "200":
          description: The answer.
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
      description: "Metrics for Prometheus; docs/metrics.md names them."
      responses:
        "200":
          description: The answer.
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
          description: The answer.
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
          description: The answer.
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
      description: "The script of the dashboard."
      security: []
      responses:
        "200":
          description: The answer.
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
      description: "The style of the dashboard."
      security: []
      responses:
        "200":
          description: The answer.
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
      description: "Where the daemon was given a token. Without one nothing is asked for."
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
    pageToken:
      in: query
      name: pageToken
      description: "nextPageToken of the page before."
      schema:
        type: string
    pageSize:
      in: query
      name: pageSize
      description: "0 or absent: 100; at most 1,000."
      schema:
        type: integer
    revision:
      in: query
      name: revision
      description: "The revision last seen."
      schema:
        type: integer
    epoch:
      in: query
      name: epoch
      description: "The epoch last seen; with another one than the present the answer comes at once."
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
      description: "Only events beyond this revision."
      schema:
        type: integer
    afterInstance:
      in: query
      name: afterInstance
      description: "The instance after which the page begins."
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
      description: "Stands for the request id {incarnation: KEY, sequence: 1} where the body has none."
      schema:
        type: string
  responses:
    Problem:
      description: "What happened, to what, and what to do."
      headers:
        Retry-After:
          description: "Seconds; where trying again can help."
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
          description: "The status in words."
        status:
          type: integer
          description: "The HTTP status."
        detail:
          type: string
          description: "For people: what happened, to what, what to do next."
        reason:
          type: string
          description: "For machines: stable, UPPER_SNAKE_CASE."
        metadata:
          type: object
          description: "What the reason names."
          additionalProperties:
            type: string
    Duration:
      type: string
      description: "Seconds with an s: 1.5s."
      pattern: "^-?[0-9]+(\\.[0-9]{1,9})?s$"
    Direction:
      type: string
      description: "DIRECTION_UNSPECIFIED: taken as UP."
      enum:
        - DIRECTION_UNSPECIFIED
        - DIRECTION_UP
        - DIRECTION_DOWN
    Stage:
      type: string
      description: "STAGE_UNSPECIFIED: of a plan: taken as ALL; of a step: refused. STAGE_ALL: of a plan only. STAGE_UNKNOWN: of a step in a plan of stage ALL: nobody has said it, and its statements do not tell."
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
      description: "Identifies a mutating request: the same id with the same body has the effect of one."
      properties:
        incarnation:
          type: string
          description: "random, one per process; 1 to 200 bytes"
        sequence:
          type: string
          pattern: "^[0-9]+$"
          description: "from 1, rising; one request in flight"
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
          description: 'for people, "0042_add_email"; no part of the hash. Absent: only the id is known'
    Plan:
      type: object
      description: "Canonical encoding and hash: src/base/plan.h. An opaque plan has one step."
      properties:
        stage:
          $ref: "#/components/schemas/Stage"
        opaque:
          type: boolean
        retryWhenApplierLost:
          type: boolean
          description: "an opaque plan may be run again by another applier once the lost one's sessions are gone"
        steps:
          type: array
          items:
            $ref: "#/components/schemas/Step"
    Quorum:
      type: object
      description: "Exactly one of the two; a roster implies its size."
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
      description: "What the target database says it is. All empty: the caller has no database."
      properties:
        mintedId:
          type: string
          description: "minted in the fence row of this application"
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
      description: "An outcome as it stands in the target."
      properties:
        roundId:
          type: string
        token:
          type: string
          pattern: "^[0-9]+$"
        state:
          description: "SUCCEEDED: only that is ever written by a run"
          allOf:
            - $ref: "#/components/schemas/RoundState"
    Snapshot:
      type: object
      description: "What the caller read in the target in one snapshot, together with what is pending."
      properties:
        token:
          type: string
          pattern: "^[0-9]+$"
          description: "of the fence row"
        lastOutcome:
          description: "the newest, if any"
          allOf:
            - $ref: "#/components/schemas/TargetOutcome"
        recent:
          type: array
          description: "the newest steps that stand in the history, at most 256"
          items:
            $ref: "#/components/schemas/Step"
        lastStep:
          type: string
          description: "the highest applied id, for people"
        standing:
          type: array
          description: "ids of the newest migrations of all that stand there, newest last, at most 256"
          items:
            type: string
        standingAll:
          type: boolean
          description: "that is all"
    Outcome:
      type: object
      properties:
        state:
          $ref: "#/components/schemas/RoundState"
        message:
          type: string
          description: "for people: what happened, to what, what to do"
        failedStep:
          type: string
        exitCode:
          type: integer
          description: "of a wrapped tool, where it ended by itself"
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
          description: "stands in the target's own outcome table"
        at:
          type: string
          format: date-time
        revision:
          type: string
          pattern: "^[0-9]+$"
          description: "what LeaveRequest.acknowledge names"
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
          description: "no process waits: its vote stands for it"
        voteUntil:
          type: string
          format: date-time
          description: "absent: it did not vote"
        reason:
          type: string
          description: "of a vote"
    Member.Standing:
      type: string
      description: "STANDING_COUNTED: counts towards the quorum. STANDING_REPLACED: a newer incarnation of its party counts. STANDING_SURPLUS: not on the roster. STANDING_LAPSED: its lease or its deadline is over."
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
          description: "meaningful once it claimed"
        settling:
          type: boolean
          description: "only finds out what happened, applies nothing"
        claimed:
          type: boolean
        fromStep:
          type: integer
          minimum: 0
          description: "index of the first step it applies"
        leaseLeft:
          $ref: "#/components/schemas/Duration"
    StepProgress:
      type: object
      properties:
        stepIndex:
          type: integer
          minimum: 0
          description: "of the plan, from 0"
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
          description: "the first step, or the stage, where the two plans differ, in words"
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
          description: "parties that count now"
        missing:
          type: array
          description: "of the roster"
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
          description: "why a complete round does not go on: \"target is held by round ...\", \"nobody present may apply\""
        recovery:
          type: boolean
          description: "the round has been APPLYING once"
        cause:
          description: "absent: a daemon of 0.1.0"
          allOf:
            - $ref: "#/components/schemas/Cause"
        gate:
          allOf:
            - $ref: "#/components/schemas/Gate"
          description: "absent: this round passes no gate"
    Gate:
      type: object
      description: "What the release gate says of a round with a step that old code does not survive."
      properties:
        mode:
          $ref: "#/components/schemas/GateMode"
        shut:
          type: boolean
          description: "the round waits for it"
        text:
          type: string
          description: "why it is shut, or would be in the mode ENFORCE; empty: it is open"
        tolerates:
          type: array
          description: "the releases that its parties named"
          items:
            type: string
        holds:
          type: array
          description: "what runs of other releases"
          items:
            $ref: "#/components/schemas/Running"
        blind:
          type: array
          description: "parties that name a release, and of which no instance ever reported"
          items:
            type: string
        opensAt:
          type: string
          format: date-time
          description: "of a hold (--hold): if no old instance comes back before"
        openedBy:
          type: string
          description: "an operator, with his reason"
        unconfirmed:
          type: boolean
          description: "a party is unattended and no earlier release has reported; see SetGateRequest.confirm_unreported"
    GateMode:
      type: string
      description: "GATE_MODE_UNSPECIFIED: as it is. GATE_MODE_ENFORCE: the default; open where no presence was ever reported. GATE_MODE_WARN: says what it would hold, and lets it pass."
      enum:
        - GATE_MODE_UNSPECIFIED
        - GATE_MODE_ENFORCE
        - GATE_MODE_WARN
        - GATE_MODE_OFF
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
          description: "fell silent, and are not known to have ended: they may still run"
    Attention:
      type: string
      description: "How much a target wants of people: the order of a list. ATTENTION_NEEDS_SOMEBODY: it does not go on by itself, or ended badly. ATTENTION_WAITS: parties gather. ATTENTION_WORKS: somebody applies. ATTENTION_QUIET: nothing to do."
      enum:
        - ATTENTION_UNSPECIFIED
        - ATTENTION_NEEDS_SOMEBODY
        - ATTENTION_WAITS
        - ATTENTION_WORKS
        - ATTENTION_QUIET
    Cause:
      type: object
      description: "Why a round, or its target, stands where it stands, and what to type: the same words on every screen, made by the daemon."
      properties:
        attention:
          $ref: "#/components/schemas/Attention"
        text:
          type: string
          description: "one or two sentences, on one line, without times of day: those are the fields below"
        counts:
          type: array
          description: "what is missing, counted"
          items:
            type: string
        next:
          type: array
          description: "the best first; may be empty"
          items:
            $ref: "#/components/schemas/NextCommand"
        roundId:
          type: string
          description: "that it speaks of; empty: of the target"
        state:
          description: "of that round"
          allOf:
            - $ref: "#/components/schemas/RoundState"
        here:
          type: array
          description: "parties that count, or did at the end"
          items:
            type: string
        missing:
          type: array
          description: "parties that are awaited, by the roster, else by the round before"
          items:
            type: string
        missingUnnamed:
          type: integer
          minimum: 0
          description: "as many more, whose names nobody knows"
        step:
          type: string
          description: "that is applied now, or that failed"
        since:
          type: string
          format: date-time
          description: "when it came to stand so: opened, elected, ended"
        givesUpAt:
          type: string
          format: date-time
          description: "when the first of those who wait gives up; absent: nobody waits"
        nextAttemptAt:
          type: string
          format: date-time
          description: "of an applier that waits for a lock"
        lock:
          description: "absent: the applier waits for none, or does not say whose"
          allOf:
            - $ref: "#/components/schemas/Lock"
    NextCommand:
      type: object
      description: "A whole command for a shell. What only its reader knows stands there in capitals, or as \"...\"."
      properties:
        command:
          type: string
        does:
          type: string
          description: "Go on without ap-south"
    Lock:
      type: object
      description: "A lock in the target's database that the applier waits for."
      properties:
        pid:
          type: integer
          description: "of the session that holds it; 0: not seen"
        holder:
          type: string
          description: "that session in words"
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
          description: "the store's time at which this was true"
        frozen:
          type: boolean
          description: "an invariant failed: nothing is committed for this target until the daemon is mended"
        resync:
          description: "absent: it does not resynchronise"
          allOf:
            - $ref: "#/components/schemas/Resync"
        cause:
          description: "of the round that matters most, or of the target itself"
          allOf:
            - $ref: "#/components/schemas/Cause"
        lastRound:
          description: "the newest with an outcome, once `rounds` does not hold it any more; its members are all who ever came"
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
          description: "ids of the newest migrations that stand in the database, as the parties saw it last; newest last, at most 256"
          items:
            type: string
        standingAll:
          type: boolean
          description: "`standing` is all that stands"
        opaqueApplied:
          type: array
          items:
            $ref: "#/components/schemas/OpaqueApplied"
    OpaqueApplied:
      type: object
      description: "The opaque plan of a stage that succeeded last."
      properties:
        stage:
          $ref: "#/components/schemas/Stage"
        planHash:
          type: string
    Resync:
      type: object
      description: "The store went back in time below this target, or began anew: until then everybody's memory is taken, and nothing is granted."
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
      description: "A round as the caller saw it last."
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
          description: "of that grant"
        fenced:
          type: boolean
    Memory:
      type: object
      description: "What the caller saw of the target last: by this a store that went back in time is found out."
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
          description: "the caller's own"
          allOf:
            - $ref: "#/components/schemas/RememberedRound"
    EventKind:
      type: string
      description: "EVENT_KIND_ROUND_MOVED: state_from -> state_to. EVENT_KIND_PARTY_REPLACED: by a newer incarnation; `incarnation` is the newer one. EVENT_KIND_APPLIER_GRANTED: token. EVENT_KIND_EVIDENCE: a report that came too late to decide anything. EVENT_KIND_ROUND_RETIRED: it lingered long enough, and only history knows it now. EVENT_KIND_GRACE_GIVEN: leases were extended once, after a restart. EVENT_KIND_TOKEN_RAISED: the target knew a higher one. EVENT_KIND_RESYNC_BEGUN: the store went back in time, or began anew: nothing is granted for a time. EVENT_KIND_VOTE_STANDS: no process waits for the party any more, its vote does. EVENT_KIND_RELEASE_CAME: the first instance of a release in a party; `text` names the release. EVENT_KIND_RELEASE_GONE: the last one has ended. EVENT_KIND_GATE_SET: by an operator. EVENT_KIND_RELEASE_SILENT: instances of a release were not heard of for the length of their lease. EVENT_KIND_RELEASE_HEARD: silent ones are heard of again."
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
          description: "why, or what, in words"
        actor:
          type: string
          description: "of an operator's action: who"
        planHash:
          type: string
          description: "of a round that opened; absent: a daemon that does not tell"
    JoinRequest:
      type: object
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
          description: "absent: the pin's; refused where there is none"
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
          description: "recorded for the others to see; the client acts on it"
        again:
          type: boolean
          description: "apply an opaque plan that is remembered as applied"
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
          description: "Set: the party votes, and its vote stands for so long, whether this process waits or not. The answer is DONE where nobody needs to stay (the vote is counted, and others are missing), else WAIT as for any other."
        hold:
          allOf:
            - $ref: "#/components/schemas/Duration"
          description: "the gate stays shut for so long after the last instance of another release has ended"
        unattended:
          type: boolean
          description: "the gate stays closed while no earlier release has reported; false: the caller gets a notice"
    Verdict:
      type: string
      description: "VERDICT_WAIT: a member of `round_id` now: renew and watch. VERDICT_NOTHING_PENDING: the visit is noted. VERDICT_APPLIED: this plan has been applied already: `round_id`'s outcome, or the memory of an opaque plan. VERDICT_FAILED: this plan failed and the caller's party has not acknowledged it yet. VERDICT_INDETERMINATE: the target is held by a round that is not known to have succeeded or failed. VERDICT_SETTLE: nothing pending here, but a round waits for somebody to look: renew and watch, claim when elected. VERDICT_PROCEED: Confirm: apply the steps from `from_step` on. VERDICT_STOP: Confirm: apply nothing; the round's state says why. VERDICT_DONE: accepted. VERDICT_EVIDENCE: Report, Leave: kept, but it decided nothing (a stale token)."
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
          description: "of the stored lease; counts from before the request was sent"
          allOf:
            - $ref: "#/components/schemas/Duration"
        renewAfter:
          description: "how soon to renew"
          allOf:
            - $ref: "#/components/schemas/Duration"
        notice:
          type: string
          description: "e.g. that a pin overrides the caller's N, or that two live processes use one party's name"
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
          description: "of an applier: which grant it renews"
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
      description: "What the claim in the target found of the round's steps: src/migration/target compares, the daemon decides."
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
          description: "steps of the round that stand in the history"
          items:
            type: string
        sessionsGone:
          type: boolean
          description: "no server session of the lost unfenced run is left, as seen in the target"
        begunBy:
          type: string
          description: "the round whose mark stands, this one or one that the store has lost; may be empty"
    Finding.Kind:
      type: string
      description: "KIND_WHOLE: exactly the round's plan is pending. KIND_NOTHING: nothing of it is left. KIND_SUFFIX: the steps from `from_step` on are left, the first atomic or not begun. KIND_OUTCOME: this round's own outcome stands in the target. KIND_BEGUN: `step_id`, which runs outside a transaction, was begun by `begun_by` and not finished. KIND_OTHER: anything else is pending. KIND_UNKNOWN: an opaque plan: cannot be compared."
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
          description: "of a complete claim"
          allOf:
            - $ref: "#/components/schemas/Finding"
        rowToken:
          type: string
          pattern: "^[0-9]+$"
        reason:
          type: string
          description: "of a decline"
    ConfirmRequest.Claim:
      type: string
      description: "CLAIM_REFUSED: the row holds `row_token`. CLAIM_DECLINED: the database cannot be reached, or refuses."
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
    ReportRequest.Result:
      type: string
      description: "RESULT_CHANGED: the history already held a step: compare anew. RESULT_FENCED_OUT: a guard found `row_token`."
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
          description: "of a running applier, with session_ended and finding"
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
          description: "of an acknowledgement by a process that is no member"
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
          description: "empty: the round that holds the target, else all that gather"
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
          description: "FINISH: SUCCEEDED or FAILED, where the target has no outcome of its own"
          allOf:
            - $ref: "#/components/schemas/RoundState"
        attestStopped:
          type: boolean
          description: "processes and sessions of the lost run are gone"
        attestDatabaseGone:
          type: boolean
          description: "there is nothing to claim any more"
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
          description: "absent: as it is"
          allOf:
            - $ref: "#/components/schemas/SetTargetRequest.Pin"
        excuse:
          description: "`party`, `reason`; for how long: excuse_for"
          allOf:
            - $ref: "#/components/schemas/Excuse"
        excuseFor:
          description: "0 ends the excuse"
          allOf:
            - $ref: "#/components/schemas/Duration"
        rebind:
          description: "absent: as it is"
          allOf:
            - $ref: "#/components/schemas/Binding"
        newName:
          type: boolean
          description: "the party to excuse may be one that never came to this target; else that is refused (PARTY_UNKNOWN)"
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
          description: "of a plan that gathers or is applied here; at least its first 8 digits. Empty with `withdraw`"
        voteFor:
          allOf:
            - $ref: "#/components/schemas/Duration"
          description: "0: 7 days"
        reason:
          type: string
          description: "at most 200 bytes"
        host:
          type: string
          description: "who voted, and where"
        withdraw:
          type: boolean
          description: "takes back whatever vote of the party stands"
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
          description: "where it runs, for people"
        replaces:
          type: string
          description: "an instance of this party that is known to have ended: it ran in the same place before"
        ended:
          type: boolean
          description: "the application's process has ended"
    AttendResponse:
      type: object
      properties:
        holdBack:
          type: boolean
          description: "An application of this release should not start now: a migration that it does not survive is being applied."
        notice:
          type: string
          description: "for people: why; or that the schema is newer than this release"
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
          description: "at least then it was heard of"
        silent:
          type: boolean
          description: "it was not heard of for so long that it may have ended"
        heldBack:
          type: boolean
          description: "it came while a migration was applied that it does not survive; it may run all the same"
    ListPresencesResponse:
      type: object
      properties:
        instances:
          type: array
          items:
            $ref: "#/components/schemas/Instance"
        nextAfter:
          type: string
          description: "empty: that was all"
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
          description: "lets the rounds that gather now pass once, whatever runs"
        confirmGone:
          type: string
          description: "an instance that fell silent, or a party: all of its silent ones. Refused for a live one"
        forget:
          type: string
          description: "a party whose reports were a mistake: it never reported"
        exempt:
          type: string
          description: "a party that need not report"
        exemptFor:
          allOf:
            - $ref: "#/components/schemas/Duration"
          description: "0 ends the exemption"
        confirmUnreported:
          type: boolean
          description: "for the rounds that gather now: old code without a sidecar has stopped"
    SetGateResponse:
      type: object
      properties:
        target:
          $ref: "#/components/schemas/Target"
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
          description: "of the round that holds the target, else of the newest; UNSPECIFIED: none"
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
          description: "one line for people"
        changedAt:
          type: string
          format: date-time
        cause:
          description: "as in Target; its text is `text`"
          allOf:
            - $ref: "#/components/schemas/Cause"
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
          description: "the store's clock, by which leases are judged"
        notReady:
          type: string
          description: "why the daemon cannot serve all that is asked now, e.g. a store that takes no writes; empty: it can"
    WatchTargetResponse:
      type: object
      properties:
        target:
          description: "the state at its revision"
          allOf:
            - $ref: "#/components/schemas/Target"
        events:
          type: array
          description: "what led to it, since the one before"
          items:
            $ref: "#/components/schemas/Event"
        gap:
          type: boolean
          description: "events in between are missing; the state is whole"
    WatchTargetsResponse:
      type: object
      properties:
        target:
          $ref: "#/components/schemas/TargetSummary"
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
          description: "entering again with the same one changes nothing"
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
          description: "who is here, at most 100"
          items:
            type: string
        text:
          type: string
          description: "one line for people"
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
          description: "empty: that was all. A page may show fewer than were asked for, or none, and not be the last"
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
          description: "of a sever"
