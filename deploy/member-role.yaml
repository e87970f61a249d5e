AWSTemplateFormatVersion: '2010-09-09'
Description: Lets another account's lockstep use this account's clusters. Create it once, in a Region that has region.yaml.

Parameters:
  JobAccount:
    Type: String
    Description: The account whose roles lockstep-check-* and lockstep-rotate-* run lockstep
    AllowedPattern: \d{12}

# Roles and policies are global, so they keep working when this stack's Region is lost.
Resources:
  CheckRole:
    Type: AWS::IAM::Role
    Properties:
      RoleName: lockstep-check
      ManagedPolicyArns:
        - !Sub arn:${AWS::Partition}:iam::${AWS::AccountId}:policy/lockstep-check-${AWS::Region}
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Effect: Allow
            Action: sts:AssumeRole
            Principal: { AWS: !Ref JobAccount }
            Condition:
              ArnLike:
                aws:PrincipalArn: !Sub arn:${AWS::Partition}:iam::${JobAccount}:role/lockstep-check-*

  RotateRole:
    Type: AWS::IAM::Role
    Properties:
      RoleName: lockstep-rotate
      ManagedPolicyArns:
        - !Sub arn:${AWS::Partition}:iam::${AWS::AccountId}:policy/lockstep-rotate-${AWS::Region}
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Effect: Allow
            Action: sts:AssumeRole
            Principal: { AWS: !Ref JobAccount }
            Condition:
              ArnLike:
                aws:PrincipalArn: !Sub arn:${AWS::Partition}:iam::${JobAccount}:role/lockstep-rotate-*
