AWSTemplateFormatVersion: '2010-09-09'
Description: Runs lockstep every day, in one Fargate task for each family.

Parameters:
  Image:
    Type: String
    Description: The image built from lockstep's Dockerfile, in ECR
  Families:
    Type: CommaDelimitedList
    Description: Names in the image's lockstep.yaml
  Subnets:
    Type: List<AWS::EC2::Subnet::Id>
    Description: Private subnets with a route to every HSM and to AWS's APIs
  SecurityGroup:
    Type: AWS::EC2::SecurityGroup::Id
    Description: Must allow TCP 2223 to the HSMs, and 443
  OrganizationId:
    Type: String
    AllowedPattern: o-[a-z0-9]{10,32}

Resources:
  Schedule:
    Type: AWS::Scheduler::Schedule
    Properties:
      # `every` in lockstep.yaml decides which run rotates. A second start does no harm.
      ScheduleExpression: cron(0 3 * * ? *)
      FlexibleTimeWindow: { Mode: 'OFF' }
      Target:
        Arn: !Ref StateMachine
        RoleArn: !GetAtt ScheduleRole.Arn
        Input: !Sub ['{"families": ["${Names}"]}', { Names: !Join ['", "', !Ref Families] }]
        RetryPolicy: { MaximumEventAgeInSeconds: 3600, MaximumRetryAttempts: 10 }

  # If one iteration of a Map fails, AWS stops the tasks of all others. So every iteration ends with a result,
  # no state has a timeout, and only the last state can fail.
  StateMachine:
    Type: AWS::StepFunctions::StateMachine
    Properties:
      RoleArn: !GetAtt StateMachineRole.Arn
      Definition:
        StartAt: EachFamily
        States:
          EachFamily:
            Type: Map
            ItemsPath: $.families
            ItemSelector: { family.$: $$.Map.Item.Value, attempt: 1 }
            # 10 tasks need 5 of the 6 vCPUs that Fargate allows by default.
            MaxConcurrency: 10
            ItemProcessor:
              StartAt: Rotate
              States:
                Rotate:
                  Type: Task
                  Resource: !Sub arn:${AWS::Partition}:states:::ecs:runTask.sync
                  Parameters:
                    Cluster: !GetAtt Cluster.Arn
                    TaskDefinition: !Ref Task
                    # Not Spot, which would stop tasks.
                    LaunchType: FARGATE
                    NetworkConfiguration:
                      AwsvpcConfiguration: { Subnets: !Ref Subnets, SecurityGroups: [!Ref SecurityGroup] }
                    Overrides:
                      ContainerOverrides:
                        - Name: lockstep
                          Command.$: States.Array('rotate', 'start', $.family, '--due', '--yes', '--json')
                  ResultPath: $.task
                  # ECS didn't start the task: it was throttled, or had no capacity.
                  Retry:
                    - { ErrorEquals: [AmazonECS.Unknown, ECS.AmazonECSException], IntervalSeconds: 30, MaxAttempts: 3 }
                  Catch:
                    - { ErrorEquals: [States.ALL], ResultPath: $.error, Next: ExitCode }
                  Next: Done
                # Cause is the task as JSON, or any other text. Parsing it could fail the iteration; matching can't.
                ExitCode:
                  Type: Choice
                  Choices:
                    - { Variable: $.error.Cause, IsPresent: false, Next: Failed }
                    - { Variable: $.error.Cause, StringMatches: '*"ExitCode":4,*', Next: Paused }
                    - { Variable: $.error.Cause, StringMatches: '*"ExitCode":5,*', Next: TryAgain }
                    - { Variable: $.error.Cause, StringMatches: '*"ExitCode":6,*', Next: DoneWithIssues }
                  Default: Failed
                TryAgain:
                  Type: Choice
                  Choices: [{ Variable: $.attempt, NumericLessThan: 3, Next: WaitForLock }]
                  Default: InUse
                # The lock of a lost task expires after five minutes.
                WaitForLock: { Type: Wait, Seconds: 360, Next: CountAttempt }
                CountAttempt:
                  Type: Pass
                  Parameters: { family.$: $.family, attempt.$: 'States.MathAdd($.attempt, 1)' }
                  Next: Rotate
                Done: { Type: Pass, Parameters: { family.$: $.family }, End: true }
                Paused: { Type: Pass, Parameters: { family.$: $.family, problem: paused }, End: true }
                InUse: { Type: Pass, Parameters: { family.$: $.family, problem: in-use }, End: true }
                DoneWithIssues: { Type: Pass, Parameters: { family.$: $.family, problem: done-with-issues }, End: true }
                Failed: { Type: Pass, Parameters: { family.$: $.family, problem: failed }, End: true }
            ResultSelector: { results.$: $, text.$: States.JsonToString($) }
            Next: AnyProblems
          AnyProblems:
            Type: Choice
            Choices: [{ Variable: $.text, StringMatches: '*"problem":*', Next: ListProblems }]
            Default: AllDone
          AllDone: { Type: Succeed }
          ListProblems:
            Type: Pass
            InputPath: $.results[?(@.problem)]
            Parameters: { cause.$: States.JsonToString($) }
            Next: OperatorNeeded
          OperatorNeeded: { Type: Fail, Error: OperatorNeeded, CausePath: $.cause }

  Cluster:
    Type: AWS::ECS::Cluster

  Task:
    Type: AWS::ECS::TaskDefinition
    Properties:
      RequiresCompatibilities: [FARGATE]
      NetworkMode: awsvpc
      Cpu: '512'
      Memory: '1024'
      TaskRoleArn: !GetAtt TaskRole.Arn
      ExecutionRoleArn: !GetAtt ExecutionRole.Arn
      # To keep the journals for `lockstep report`, make this an EFS volume.
      Volumes: [{ Name: state }]
      ContainerDefinitions:
        - Name: lockstep
          Image: !Ref Image
          ReadonlyRootFilesystem: true
          LinuxParameters: { Capabilities: { Drop: [ALL] } }
          MountPoints: [{ SourceVolume: state, ContainerPath: /var/lib/lockstep }]
          # Fargate's maximum. If it has to kill lockstep, the next run resumes.
          StopTimeout: 120
          LogConfiguration:
            LogDriver: awslogs
            Options: { awslogs-group: !Ref Logs, awslogs-region: !Ref AWS::Region, awslogs-stream-prefix: lockstep }

  Logs:
    Type: AWS::Logs::LogGroup
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties: { RetentionInDays: 400 }

  # lockstep uses the table and the topic with each family's role.
  LockTable:
    Type: AWS::DynamoDB::Table
    # It also has the counts of failed logins, which keep lockstep from locking an admin.
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      TableName: lockstep
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{ AttributeName: clusterId, AttributeType: S }]
      KeySchema: [{ AttributeName: clusterId, KeyType: HASH }]
      ResourcePolicy:
        PolicyDocument:
          Version: '2012-10-17'
          # Edit this: one statement for each member account, with the clusters of its families.
          # The limit in member-role.yaml isn't enough, because that account can change its own role.
          Statement:
            - Effect: Allow
              Principal: { AWS: '*' }
              Action: [dynamodb:GetItem, dynamodb:UpdateItem]
              Resource: !Sub arn:${AWS::Partition}:dynamodb:${AWS::Region}:${AWS::AccountId}:table/lockstep
              Condition:
                StringEquals: { aws:PrincipalOrgID: !Ref OrganizationId }
                ArnLike: { aws:PrincipalArn: !Sub 'arn:${AWS::Partition}:iam::444455556666:role/lockstep' }
                ForAllValues:StringEquals: { dynamodb:LeadingKeys: [cluster-aaaaaaaaaaa, cluster-bbbbbbbbbbb] }

  Topic:
    Type: AWS::SNS::Topic
    Properties: { TopicName: lockstep }

  TopicPolicy:
    Type: AWS::SNS::TopicPolicy
    Properties:
      Topics: [!Ref Topic]
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Sid: Families
            Effect: Allow
            Principal: { AWS: '*' }
            Action: [sns:Publish]
            Resource: !Ref Topic
            Condition:
              StringEquals: { aws:PrincipalOrgID: !Ref OrganizationId }
              ArnLike: { aws:PrincipalArn: !Sub 'arn:${AWS::Partition}:iam::*:role/lockstep' }
          - Sid: Alarm
            Effect: Allow
            Principal: { Service: cloudwatch.amazonaws.com }
            Action: [sns:Publish]
            Resource: !Ref Topic
            Condition: { StringEquals: { aws:SourceAccount: !Ref AWS::AccountId } }

  Alarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmDescription: A family needs an operator. The cause of the failed execution names it.
      Namespace: AWS/States
      MetricName: ExecutionsFailed
      Dimensions: [{ Name: StateMachineArn, Value: !Ref StateMachine }]
      Statistic: Sum
      Period: 300
      EvaluationPeriods: 1
      ComparisonOperator: GreaterThanThreshold
      Threshold: 0
      TreatMissingData: notBreaching
      AlarmActions: [!Ref Topic]

  TaskRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement: [{ Effect: Allow, Action: sts:AssumeRole, Principal: { Service: ecs-tasks.amazonaws.com } }]
      Policies:
        - PolicyName: assume-member-roles
          PolicyDocument:
            Version: '2012-10-17'
            Statement:
              - Sid: AssumeRoles
                Effect: Allow
                Action: [sts:AssumeRole]
                Resource: !Sub arn:${AWS::Partition}:iam::*:role/lockstep
                Condition: { StringEquals: { aws:ResourceOrgID: !Ref OrganizationId } }

  ExecutionRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement: [{ Effect: Allow, Action: sts:AssumeRole, Principal: { Service: ecs-tasks.amazonaws.com } }]
      ManagedPolicyArns: [!Sub 'arn:${AWS::Partition}:iam::aws:policy/service-role/AmazonECSTaskExecutionRolePolicy']

  StateMachineRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement: [{ Effect: Allow, Action: sts:AssumeRole, Principal: { Service: states.amazonaws.com } }]
      Policies:
        - PolicyName: run-tasks
          PolicyDocument:
            Version: '2012-10-17'
            Statement:
              - { Effect: Allow, Action: ecs:RunTask, Resource: !Ref Task }
              - { Effect: Allow, Action: iam:PassRole, Resource: [!GetAtt TaskRole.Arn, !GetAtt ExecutionRole.Arn] }
              - Effect: Allow
                Action: [ecs:DescribeTasks, ecs:StopTask]
                Resource: !Sub arn:${AWS::Partition}:ecs:${AWS::Region}:${AWS::AccountId}:task/${Cluster}/*
              # Step Functions creates this rule to learn that a task has ended.
              - Effect: Allow
                Action: [events:DescribeRule, events:PutRule, events:PutTargets]
                Resource: !Sub arn:${AWS::Partition}:events:${AWS::Region}:${AWS::AccountId}:rule/StepFunctionsGetEventsForECSTaskRule

  ScheduleRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Effect: Allow
            Action: sts:AssumeRole
            Principal: { Service: scheduler.amazonaws.com }
            Condition: { StringEquals: { aws:SourceAccount: !Ref AWS::AccountId } }
      Policies:
        - PolicyName: start
          PolicyDocument:
            Version: '2012-10-17'
            Statement: [{ Effect: Allow, Action: states:StartExecution, Resource: !Ref StateMachine }]

# The parameters of member-role.yaml.
Outputs:
  CallerRoleArn: { Value: !GetAtt TaskRole.Arn }
  LockTableArn: { Value: !GetAtt LockTable.Arn }
  TopicArn: { Value: !Ref Topic }
