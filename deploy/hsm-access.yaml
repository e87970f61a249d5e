AWSTemplateFormatVersion: '2010-09-09'
Transform: AWS::LanguageExtensions
Description: Lets lockstep reach one cluster's HSMs on port 2223. Create it in that cluster's account and Region.

Parameters:
  ClusterSecurityGroup:
    Type: AWS::EC2::SecurityGroup::Id
    Description: The cluster's SecurityGroup, as "aws cloudhsmv2 describe-clusters" prints it
  # A rule can't name a security group of another Region.
  # Keep the ranges small: without mutual TLS, a host that reaches an HSM can erase it without a login.
  Ranges:
    Type: CommaDelimitedList
    Description: The IPv4 ranges in which lockstep runs, in all Regions, from /16 to /32
    AllowedPattern: (\d{1,3}\.){3}\d{1,3}/(1[6-9]|2\d|3[0-2])

Resources:
  Fn::ForEach::Rules:
    - Range
    - !Ref Ranges
    - Rule&{Range}:
        Type: AWS::EC2::SecurityGroupIngress
        Properties:
          GroupId: !Ref ClusterSecurityGroup
          Description: lockstep
          CidrIp: !Ref Range
          IpProtocol: tcp
          FromPort: 2223
          ToPort: 2223
